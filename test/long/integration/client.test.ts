import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { request } from 'undici'
import { standardLayout, valueForSite } from '#schema/topology/layout.ts'
import { lastOctet, siteHosts } from '#services/shared/site-addresses.ts'
import { type LoadPlan, loadStatus, type LoadStatus, operation, type Operation } from '#schema/load/operation.ts'
import type { Region, Site } from '#schema/topology/sites.ts'
import { monotonicNs } from '#util/clock.ts'
import { arrivals, countArrivalsBefore } from '#util/arrivals.ts'
import { a, b, eu, na } from '#test/fixtures/layouts.ts'
import { eventually, type StartedRigContainer } from '#test/rigs/rig.ts'
import { controlToken, type FakeApp, SteeringRig } from '#test/rigs/steering-rig.ts'

const { regions } = standardLayout

void describe('the load client', () => {
  let rig: SteeringRig
  let client: StartedRigContainer
  let dnsClient: StartedRigContainer
  let control: string
  let resolver: StartedRigContainer
  const fakes: Record<Region, FakeApp> = {}
  const fake = (region: Region): FakeApp => valueForSite(fakes, region)
  let plans = 0

  const call = async (method: 'GET' | 'POST' | 'DELETE', path: string, body?: unknown, token = controlToken) => {
    const response = await request(`http://${control}${path}`, {
      method,
      headers: {
        authorization: `Bearer ${token}`,
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      },
      body: body === undefined ? null : JSON.stringify(body),
    })
    return { status: response.statusCode, headers: response.headers, text: await response.body.text() }
  }
  const status = async (): Promise<LoadStatus> => loadStatus.parse(JSON.parse((await call('GET', '/load')).text))
  const planned = (fields: Partial<LoadPlan> = {}): LoadPlan => ({
    drill: `drill-${(plans += 1)}`,
    workload: 'set',
    keys: 16,
    seed: 7,
    rate: 50,
    reads: 0,
    startNs: String(monotonicNs() + 100_000_000n),
    durationMs: 1000,
    timeoutMs: 3000,
    maxInFlight: 1000,
    ...fields,
  })
  const operations = async (): Promise<Operation[]> => {
    const { text, headers } = await call('GET', '/operations?from=0')
    const lines = text.split('\n').filter((line) => line !== '')
    assert.equal(headers['x-next'], String(lines.length))
    return lines.map((line) => operation.parse(JSON.parse(line)))
  }
  /** Runs a plan to its end. */
  const run = async (plan: LoadPlan): Promise<Operation[]> => {
    assert.equal((await call('POST', '/load', plan)).status, 200)
    await eventually('the load has ended', async () => !(await status()).running)
    return operations()
  }
  const useDnsClient = async (): Promise<void> => {
    control = await dnsClient.at(9000)
    await eventually('the client listens', () => status().catch(() => null))
  }

  before(async () => {
    rig = await SteeringRig.open()
    for (const region of regions) fakes[region] = await rig.startFake(region)
    await Promise.all(regions.map((region) => fake(region).set({ writes: region === a, reads: region === a })))
    const dns = { mode: 'dns', ttl: '1s' }
    const startAgent = (image: 'node' | 'glb' | 'resolver', service: string, site: Site, steering: string | object) => {
      const octet = lastOctet(standardLayout, site, siteHosts.steering)
      return rig.startAgent({
        image,
        site,
        octet,
        steering,
        command: ['node', `src/containers/steering/${service}/main.cjs`],
        ports: [],
      })
    }
    await Promise.all(regions.map((region) => startAgent('node', 'dns', region, dns)))
    resolver = (await startAgent('resolver', 'resolver', eu, dns)).container
    const glb = await startAgent('glb', 'glb', na, 'glb')
    await eventually('a route to a', async () => (await glb.status()).routes['orders']?.writes[a] === 1)
    client = await rig.startClient({ site: na, steering: 'glb' })
    dnsClient = await rig.startClient({ site: eu, steering: dns })
    control = await client.at(9000)
    await eventually('the client listens', () => status().catch(() => null))
  })
  after(async () => rig?.[Symbol.asyncDispose]())

  void it('sends each planned operation once and on schedule, and records its outcome', async () => {
    await fake(a).reset()
    const plan = planned({ durationMs: 3000, reads: 0.5 })
    const results = await run(plan)
    const expected = [...arrivals(standardLayout, plan, na)]
    assert.deepEqual(
      results.map(({ seq, intendedNs }) => `${seq} ${intendedNs}`).sort(),
      expected.map(({ seq, offsetNs }) => `${seq} ${BigInt(plan.startNs) + offsetNs}`).sort(),
    )
    assert.deepEqual(
      results.filter(({ outcome }) => outcome !== 'ok'),
      [],
    )
    for (const { intendedNs, sentNs, doneNs } of results) {
      assert.ok(sentNs !== null && BigInt(intendedNs) <= BigInt(sentNs) && BigInt(sentNs) < BigInt(doneNs))
    }
    const writes = results.filter(({ kind }) => kind === 'write')
    const { posts, gets } = await fake(a).counts()
    assert.deepEqual([...posts].sort(), writes.map(({ key }) => key).sort())
    assert.ok(writes.every(({ node, epoch, id }) => node === 'a' && epoch === 1 && id !== null))
    const own = new Map(writes.map((write) => [write.id, BigInt(write.doneNs)]))
    const reads = results.filter(({ kind }) => kind === 'read')
    assert.ok(reads.length > 10 && reads.length === gets.length)
    for (const read of reads) assert.ok(BigInt(read.intendedNs) - own.get(read.key)! >= 1_000_000_000n)
  })

  void it('keeps sending while the service hangs, and records the outcomes as unknown', async () => {
    await fake(a).set({ behaviour: 'hang' })
    const results = await run(planned({ timeoutMs: 500 }))
    await fake(a).set({ behaviour: 'accept' })
    assert.ok(results.length > 20)
    assert.deepEqual([...new Set(results.map(({ outcome, reason }) => `${outcome} ${reason}`))], ['unknown timeout'])
    // Open loop: others were sent before the first one had ended.
    const [firstDone] = results.map(({ doneNs }) => BigInt(doneNs)).sort((one, other) => (one < other ? -1 : 1))
    assert.ok(results.filter(({ sentNs }) => BigInt(sentNs!) < firstDone!).length > 1)
  })

  void it('sheds operations above the in-flight limit and records them as failed', async () => {
    await fake(a).set({ behaviour: 'hang' })
    const results = await run(planned({ maxInFlight: 5, timeoutMs: 2000 }))
    await fake(a).set({ behaviour: 'accept' })
    const shed = results.filter(({ reason }) => reason?.startsWith('shed'))
    assert.equal(results.length - shed.length, 5)
    assert.ok(shed.every(({ outcome, sentNs }) => outcome === 'failed' && sentNs === null))
  })

  void it('records a refused write as failed and a broken connection as unknown', async () => {
    await fake(a).set({ behaviour: 'refuse' })
    const refused = await run(planned())
    assert.deepEqual([...new Set(refused.map(({ outcome, status }) => `${outcome} ${status}`))], ['failed 503'])
    await fake(a).set({ behaviour: 'break' })
    const broken = await run(planned())
    assert.deepEqual([...new Set(broken.map(({ outcome }) => outcome))], ['unknown'])
    await fake(a).set({ behaviour: 'accept' })
  })

  void it('stops immediately on request and then accepts another plan', async () => {
    assert.equal((await call('POST', '/load', planned({ durationMs: 600_000 }))).status, 200)
    const second = await call('POST', '/load', planned())
    assert.equal(second.status, 409)
    await eventually('operations are done', async () => (await status()).done > 3)
    await call('DELETE', '/load')
    await eventually('the load has ended', async () => !(await status()).running)
    assert.ok((await run(planned())).length > 0)
  })

  void it('sends exactly the operations scheduled before the requested end time', async () => {
    const plan = planned({ durationMs: 600_000 })
    assert.equal((await call('POST', '/load', plan)).status, 200)
    const untilNs = monotonicNs() + 700_000_000n
    assert.equal((await call('POST', '/load/end', { drill: 'another', untilNs: `${untilNs}` })).status, 409)
    assert.equal((await call('POST', '/load/end', { drill: plan.drill, untilNs: `${untilNs}` })).status, 200)
    await eventually('the load has ended', async () => !(await status()).running)
    const results = await operations()
    const count = countArrivalsBefore(standardLayout, plan, na, untilNs)
    assert.ok(count > 10)
    assert.deepEqual(
      results.map(({ seq }) => seq).sort((one, other) => one - other),
      [...Array(count).keys()],
    )
    for (const { intendedNs, startedNs } of results) assert.ok(BigInt(intendedNs) <= BigInt(startedNs ?? 0))
    assert.equal((await status()).planned, count)
  })

  void it('reports a new run ID after a restart, even to a reader of the old log', async () => {
    assert.equal((await call('POST', '/load', planned({ durationMs: 600_000 }))).status, 200)
    await eventually('operations are done', async () => (await status()).done > 20)
    const before = await status()
    assert.equal((await call('GET', '/operations?from=5')).headers['x-run'], before.run)
    await client.kill()
    await client.start()
    control = await client.at(9000)
    await eventually('the client listens', () => status().catch(() => null))
    const after = await status()
    assert.deepEqual([after.running, after.drill, after.planned], [false, null, 0])
    assert.notEqual(after.run, before.run)
    assert.ok(BigInt(after.processSinceNs) > BigInt(before.processSinceNs))
    const old = await call('GET', '/operations?from=20')
    assert.deepEqual([old.status, old.headers['x-run'], old.headers['x-end']], [400, after.run, '0'])
    assert.ok((await run(planned())).length > 0)
  })

  void it('rejects invalid requests with a reason', async () => {
    assert.equal((await call('POST', '/load', { ...planned(), rate: -1 })).status, 400)
    const late = await call('POST', '/load', planned({ startNs: '1' }))
    assert.equal(late.status, 400)
    assert.match(late.text, /startNs: the start time is \d+ ms in the past, but the limit is 2 s/)
    assert.equal((await call('GET', '/operations?from=x')).status, 400)
    assert.equal((await call('GET', '/operations?from=1000000')).status, 400)
    assert.equal((await call('GET', '/load', undefined, 'another token')).status, 401)
  })

  void it('steered by DNS: follows the write region once the TTL has expired', async () => {
    await fake(b).reset()
    await useDnsClient()
    const plan = planned({ durationMs: 600_000 })
    assert.equal((await call('POST', '/load', plan)).status, 200)
    await eventually('writes at a', async () => (await operations()).some(({ node }) => node === 'a'))
    await Promise.all([fake(a).set({ writes: false }), fake(b).set({ writes: true })])
    await eventually('writes at b', async () => (await fake(b).counts()).posts.length > 5)
    await call('DELETE', '/load')
    await eventually('the load has ended', async () => !(await status()).running)
    const results = await operations()
    assert.deepEqual([...new Set(results.map(({ outcome }) => outcome))], ['ok'])
    assert.equal(results.at(-1)?.node, 'b')
  })

  void it('steered by DNS: records a write as failed if name resolution fails', async () => {
    await resolver.kill()
    await useDnsClient()
    const results = await run(planned({ timeoutMs: 1000 }))
    assert.deepEqual([...new Set(results.map(({ outcome, sentNs }) => `${outcome} ${sentNs}`))], ['failed null'])
    assert.ok(results.every(({ reason }) => reason?.startsWith('not sent: no address:')))
  })
})
