import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { Agent, request } from 'undici'
import { standardLayout, valueForSite } from '#protocol/layout.ts'
import { lastOctet } from '#protocol/site-networks.ts'
import { type Region } from '#protocol/sites.ts'
import { siteHosts } from '#protocol/site-networks.ts'
import { a, b, c, eu, siteVariables } from '#test/fixtures/layouts.ts'
import { eventually, type StartedRigContainer } from '../rigs/rig.ts'
import { type FakeApp, SteeringRig } from '../rigs/steering-rig.ts'

const { regions } = standardLayout

void describe('the load balancer of eu', () => {
  let rig: SteeringRig
  let glb: StartedRigContainer
  let authority: string
  const fakes: Record<Region, FakeApp> = {}
  const fake = (region: Region): FakeApp => valueForSite(fakes, region)
  const connections = new Agent({ keepAliveTimeout: 1000 })
  let keys = 0

  const post = async (): Promise<{ status: number; region: string | null; body: unknown; key: string }> => {
    const key = `key-${(keys += 1)}`
    const response = await request(`http://${authority}/orders`, {
      dispatcher: connections,
      method: 'POST',
      headers: { 'idempotency-key': key, 'content-type': 'application/json' },
      body: '{}',
    })
    const text = await response.body.text()
    const region = (response.headers['x-region'] as string | undefined) ?? null
    return { status: response.statusCode, region, body: JSON.parse(text), key }
  }
  const readRegion = async (at = authority): Promise<string | null> => {
    const response = await request(`http://${at}/orders/none`, { dispatcher: connections })
    await response.body.dump()
    return (response.headers['x-region'] as string | undefined) ?? null
  }
  const postsOf = async (key: string): Promise<number> => {
    const counted = await Promise.all(regions.map((region) => fake(region).counts()))
    return counted.flatMap(({ posts }) => posts).filter((each) => each === key).length
  }
  /** Every readiness change of a region that HAProxy has logged, in order. */
  const changesOf = async (region: Region): Promise<readonly string[]> =>
    (await glb.log()).match(new RegExp(`(?<=readiness of ${region}: ).*`, 'g')) ?? []
  const untilReadiness = (region: Region, expected: RegExp): Promise<unknown> =>
    eventually(`the readiness of ${region} is ${expected}`, async () =>
      expected.test((await changesOf(region)).at(-1) ?? ''),
    )
  const setAll = (settings: Parameters<FakeApp['set']>[0]): Promise<unknown> =>
    Promise.all(regions.map((region) => fake(region).set(settings)))

  before(async () => {
    rig = await SteeringRig.open()
    for (const region of regions) fakes[region] = await rig.startFake(region)
    await fake(a).set({ writes: true })
    await setAll({ reads: true })
    glb = await rig.start({
      image: 'glb',
      octet: lastOctet(standardLayout, eu, siteHosts.bridge - 1),
      environment: siteVariables(eu),
      ports: [8080],
    })
    authority = await glb.at(8080)
    await eventually('the load balancer responds', () => post().catch(() => null))
  })
  after(async () => {
    await connections.destroy()
    await rig[Symbol.asyncDispose]()
  })

  void it('sends writes to the region that is ready for them, and follows when it moves', async () => {
    await eventually('writes reach a', async () => (await post()).region === 'a')
    await fake(a).set({ writes: false })
    await fake(b).set({ writes: true })
    await eventually('writes reach b', async () => (await post()).region === 'b')
    await fake(b).set({ writes: false })
    await fake(c).set({ writes: true })
    await eventually('writes reach c', async () => (await post()).region === 'c')
  })

  void it('prefers the region that became ready last while an old one still reports ready', async () => {
    await untilReadiness(a, /readonly/)
    assert.equal((await post()).region, 'c')
    await fake(a).set({ writes: true })
    await eventually('writes reach a though c is ready too', async () => (await post()).region === 'a')
    for (let count = 0; count < 50; count += 1) assert.equal((await post()).region, 'a')
    await fake(c).set({ writes: false })
    await untilReadiness(c, /readonly/)
    for (let count = 0; count < 50; count += 1) assert.equal((await post()).region, 'a')
  })

  void it('learns of a new write region over the open connection, without polling', async () => {
    await fake(c).reset()
    const earlier = (await changesOf(c)).length
    assert.equal((await post()).region, 'a')
    await fake(c).set({ writes: true })
    await untilReadiness(c, /writable/)
    assert.equal((await post()).region, 'c')
    assert.deepEqual((await changesOf(c)).slice(earlier), ['orders=writable,fresh'])
    assert.deepEqual((await fake(c).counts()).gets, [])
    await fake(a).set({ writes: false })
    await untilReadiness(a, /readonly/)
    assert.equal((await post()).region, 'c')
    await fake(a).set({ writes: true })
    await eventually('writes reach a again', async () => (await post()).region === 'a')
    await fake(c).set({ writes: false })
    await untilReadiness(c, /readonly/)
  })

  void it('sends reads to the nearest ready region', async () => {
    await eventually('reads reach b', async () => (await readRegion()) === 'b')
    await fake(b).set({ reads: false })
    await eventually('reads reach a', async () => (await readRegion()) === 'a')
    await fake(a).set({ reads: false })
    await eventually('reads reach c', async () => (await readRegion()) === 'c')
    await setAll({ reads: true })
    await eventually('reads come back to b', async () => (await readRegion()) === 'b')
  })

  void it('avoids an unresponsive region for reads until it recovers', async () => {
    await fake(b).pause()
    await untilReadiness(b, /unreachable/)
    assert.equal(await readRegion(), 'a')
    await fake(b).unpause()
    await eventually('reads come back to b', async () => (await readRegion()) === 'b')
  })

  void it('ranks the other regions by the link delays of the topology', async () => {
    const other = await rig.start({
      image: 'glb',
      octet: lastOctet(standardLayout, eu, siteHosts.bridge - 2),
      environment: siteVariables(eu, {
        links: { 'a <-> eu': '100ms', 'a <-> na': '5ms', 'b <-> eu': '10ms', 'c <-> eu': '20ms' },
      }),
      ports: [8080],
    })
    const at = await other.at(8080)
    await fake(b).set({ reads: false })
    await eventually('reads reach c, not a', async () => (await readRegion(at).catch(() => null)) === 'c')
    await other.kill()
    await setAll({ reads: true })
    await eventually('reads come back to b', async () => (await readRegion()) === 'b')
  })

  void it('sends reads to the nearest stale region only if no region is fresh', async () => {
    await fake(b).set({ stale: true })
    await eventually('reads reach a', async () => (await readRegion()) === 'a')
    await setAll({ stale: true })
    await eventually('reads reach b', async () => (await readRegion()) === 'b')
    await fake(c).set({ stale: false })
    await eventually('reads reach c', async () => (await readRegion()) === 'c')
    await setAll({ stale: false })
    await eventually('reads are back at b', async () => (await readRegion()) === 'b')
    await fake(b).set({ reads: false })
    await eventually('reads reach a', async () => (await readRegion()) === 'a')
    await setAll({ reads: true })
    await eventually('reads come back to b', async () => (await readRegion()) === 'b')
  })

  void it('keeps the last known routes when no region is ready', async () => {
    await eventually('reads reach b', async () => (await readRegion()) === 'b')
    await eventually('writes reach a', async () => (await post()).region === 'a')
    for (const region of [c, a, b]) {
      await fake(region).set({ writes: false, reads: false })
      await untilReadiness(region, /readonly,none/)
    }
    const answered = await post()
    assert.deepEqual([answered.status, answered.region], [201, 'a'])
    assert.equal(await readRegion(), 'b')
    await fake(a).set({ writes: true })
    await setAll({ reads: true })
  })

  void it('never retries a write, and reports its outcome', async () => {
    await eventually('writes reach a', async () => (await post()).region === 'a')
    for (const [behaviour, status, outcome] of [
      ['hang', 504, 'unknown'],
      ['refuse', 503, 'failed'],
    ] as const) {
      await fake(a).set({ behaviour })
      const answered = await post()
      assert.equal(answered.status, status, behaviour)
      assert.equal((answered.body as { outcome: string }).outcome, outcome)
      assert.equal(await postsOf(answered.key), 1)
    }
    // If a reused backend connection breaks, HAProxy closes the client connection instead of returning 502.
    await fake(a).set({ behaviour: 'break' })
    const broken = await post().catch((error: NodeJS.ErrnoException) => error.code)
    assert.ok(broken === 'UND_ERR_SOCKET' || (typeof broken === 'object' && broken.status === 502))
    assert.equal(await postsOf(`key-${keys}`), 1)
    await fake(a).set({ behaviour: 'accept' })
  })

  void it('reports a write as failed if it cannot connect to any region', async () => {
    await setAll({ writes: false })
    await Promise.all(regions.map((region) => fake(region).kill()))
    const answered = await eventually('a write without a connection', async () => {
      // The first requests may still use a connection that is closing, and then get no response.
      const tried = await post().catch(() => null)
      return tried?.status === 503 ? tried : null
    })
    assert.equal((answered.body as { outcome: string }).outcome, 'failed')
  })
})

void describe('a load balancer with an invalid environment', () => {
  void it('exits and names the variable', async () => {
    await using rig = await SteeringRig.open()
    const glb = await rig.start({ image: 'glb', octet: 99, environment: {}, ports: [] })
    const logText = await eventually('its error message', async () => (await glb.log()) || null)
    assert.match(logText, /FIREDRILL_BACKENDS: not set; set it to each data set/)
  })
})
