// Tests anycast with real BIRD and HAProxy, through the real WAN.
import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test, type TestContext } from 'node:test'
import { roundTripMs, standardLayout } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { a, b, eu } from '#test/fixtures/layouts.ts'
import { AnycastRig } from '#test/rigs/anycast-rig.ts'
import { eventually } from '#test/rigs/rig.ts'

/**
 * This limit is shorter than the BGP hold time and BIRD's default error timer, so that a test cannot pass through
 * either.
 */
const withinMs = 30_000
let rig: AnycastRig

const onEdge = async (command: string): Promise<string> =>
  (await rig.container('edge.eu').exec(['sh', '-c', command])).output
const moves = async () => (await rig.events('edge.eu')).filter(({ kind }) => kind === 'route-moved')
const logs = (name: string, text: RegExp): Promise<unknown> =>
  eventually(`${text} in the log of ${name}`, async () => text.test(await rig.container(name).log()), withinMs)

async function routedTo(region: Region | null): Promise<void> {
  const isRouted = async (): Promise<boolean> => {
    const route = (await rig.status('edge.eu'))?.routes['orders']
    return route !== undefined && (Object.keys(route.reads)[0] ?? null) === region
  }
  await eventually(`a route to ${region}`, isRouted, withinMs)
}

/** Waits until the edge has exactly these local preferences, highest first. */
async function preferences(...expected: readonly number[]): Promise<void> {
  const read = async () => (await onEdge('birdc show route all')).match(/(?<=local_pref: )\d+/g)?.join()
  await eventually(`preferences ${expected.join()}`, async () => (await read()) === expected.join(), withinMs)
}

async function reset(): Promise<void> {
  await rig.cut()
  for (const region of [a, b]) {
    await rig.setApp(region, { healthy: true, reads: true, stale: false, writes: region === a })
    await eventually('the router', () => rig.status(`router.${region}`))
  }
  await rig.drain()
  await preferences(600, 599)
  await eventually('all sessions', async () => (await rig.status('edge.eu'))?.problems.length === 0)
  await routedTo(b)
}

/** Asserts that `action` moves the route and the traffic, and prints how long that took. */
async function movesTo(t: TestContext, region: Region, action: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now()
  await action()
  await routedTo(region)
  t.diagnostic(`routed to ${region} after ${Math.round(performance.now() - startMs)} ms`)
  // The router learns the return route in a separate BGP update. TCP's retransmission covers that gap.
  assert.equal((await rig.probe()).region, region)
}

before(async () => {
  rig = await AnycastRig.open()
  await rig.startClientAndApps()
})
after(() => rig[Symbol.asyncDispose]())

describe('anycast routing', () => {
  before(() => rig.startAgents({ steering: 'anycast', healthUrl: '/healthz' }))
  beforeEach(reset)

  test("packets follow the nearest route, with the WAN's delay", async () => {
    assert.equal((await rig.status('edge.eu'))?.routes['orders']?.detail, '192.0.2.1 via AS 65002')
    for (const region of [b, a]) {
      await routedTo(region)
      const result = await rig.probe()
      assert.equal(result.region, region)
      // A lower bound holds under any load: two round trips, less a margin for jitter.
      assert.ok(result.elapsedMs! > 1.5 * roundTripMs(standardLayout, eu, region), JSON.stringify(result))
      await rig.drain(b)
    }
  })

  test('a large request and a large response pass through the tunnel', async () => {
    assert.equal((await rig.probe({ method: 'POST', path: '/large', bytes: 1_000_000 })).bytes, 1_000_002)
  })

  test('tcpdump shows BFD inside VXLAN', async () => {
    assert.match(await onEdge('timeout 20 tcpdump -c 10 -ni eth0 udp port 4789'), /VXLAN.*\n.*BFD/)
  })

  test('a router reports the peers that do not resolve', async () => {
    const problems = (await rig.status('router.a'))?.problems.join('\n') ?? ''
    assert.match(problems, /client\.na does not resolve/)
    assert.doesNotMatch(problems, /client\.eu/)
  })

  test('a drain sends GRACEFUL_SHUTDOWN, and the edge counts exactly the connections that are reset', async (t) => {
    for (let count = 0; count < 7; count += 1) assert.equal(await rig.connections('open'), 'ok')
    await rig.probe()
    const earlier = (await moves()).length
    await movesTo(t, a, () => rig.drain(b))
    assert.match(await onEdge('birdc show route all protocol peer_b'), /community: \(65535,0\)/)
    await rig.connections('open')
    assert.deepEqual(await rig.connections('reuse'), [...Array.from({ length: 7 }, () => 'ECONNRESET'), 'ok'])
    const details = (await moves()).slice(earlier).map(({ detail }) => detail)
    assert.deepEqual(details, [{ from: b, to: a, brokenConnections: 7 }])
  })
})

describe('anycast failures', () => {
  before(() => rig.startAgents({ steering: 'anycast', healthUrl: '/healthz' }))
  beforeEach(reset)

  test('a partition withdraws the route until it is healed', async (t) => {
    await movesTo(t, a, () => rig.cut(b))
    assert.match((await rig.status('edge.eu'))?.problems.join() ?? '', /BGP session with router\.b is down/)
    await movesTo(t, b, () => rig.cut())
  })

  test('BFD detects a frozen router', async (t) => {
    await movesTo(t, a, () => rig.container('router.b').pause())
    await movesTo(t, b, () => rig.container('router.b').unpause())
  })

  test('unhealthy regions withdraw their routes, and connections then fail at once', async (t) => {
    const earlier = (await rig.events('router.b')).length
    await movesTo(t, a, () => rig.setApp(b, { healthy: false }))
    assert.match((await rig.status('router.b'))?.unhealthy[b] ?? '', /status 503/)
    await rig.setApp(a, { healthy: false })
    await routedTo(null)
    assert.deepEqual((await rig.status('edge.eu'))?.problems, ['no route to 192.0.2.1'])
    assert.deepEqual(await rig.probe(), { error: 'EHOSTUNREACH' })
    await movesTo(t, b, () => rig.setApp(b, { healthy: true }))
    const kinds = (await rig.events('router.b')).slice(earlier).map(({ kind }) => kind)
    assert.deepEqual(kinds, ['region-down', 'region-up'])
  })
})

describe('anycast with fail-open and the readiness feed, without BFD', () => {
  before(() => rig.startAgents({ steering: { mode: 'anycast', 'fail-open': true, bfd: false } }))
  beforeEach(reset)

  test('the route moves when BIRD is killed, and returns when the router restarts', async (t) => {
    const router = rig.container('router.b')
    await movesTo(t, a, () => router.exec(['sh', '-c', 'kill -KILL $(pidof bird)']))
    await logs('router.b', /BIRD ended with SIGKILL/)
    await movesTo(t, b, () => router.restart())
  })

  test('writes reach the write region through the nearest router', async () => {
    await eventually('writes to a', async () => (await rig.probe({ method: 'POST' })).region === a, withinMs)
    assert.equal((await rig.probe()).region, b)
    await rig.setApp(b, { writes: true })
    await eventually('writes to b', async () => (await rig.probe({ method: 'POST' })).region === b, withinMs)
  })

  test('a gate that is not ready keeps its route for the length of a switchover', async (t) => {
    await eventually('all feeds', async () => Object.keys((await rig.status('router.b'))!.unhealthy).length === 0)
    await movesTo(t, a, () => rig.setApp(b, { reads: false }))
    const down = (await rig.events('router.b')).findLast(({ kind }) => kind === 'region-down')!
    assert.ok(BigInt((await moves()).at(-1)!.atNs) - BigInt(down.atNs) >= 3_000_000_000n)
  })

  test('a drained region ranks above a degraded one, and that above an unhealthy one', async (t) => {
    await rig.drain(a)
    await preferences(600, 499)
    await movesTo(t, a, () => rig.setApp(b, { stale: true }))
    await movesTo(t, b, () => rig.setApp(a, { reads: false }))
    await rig.setApp(b, { reads: false })
    await preferences(200, 99)
    assert.equal((await rig.probe()).region, b)
  })
})

describe('the load balancer behind anycast', () => {
  before(() => rig.startAgents({ steering: 'anycast-glb', healthUrl: '/healthz' }))
  beforeEach(reset)

  test('a router keeps its route and its connections while any region is healthy', async () => {
    await eventually('requests to b', async () => (await rig.probe()).region === b, withinMs)
    await rig.connections('open')
    await rig.setApp(b, { healthy: false })
    await eventually('requests to a', async () => (await rig.probe()).region === a, withinMs)
    await preferences(600, 599)
    assert.deepEqual(await rig.connections('reuse'), ['ok'])
    await rig.setApp(a, { healthy: false })
    await routedTo(null)
  })

  test('the edge exits when its client restarts, and works again after its own restart', async (t) => {
    await rig.container('client.eu').restart()
    await logs('edge.eu', /lost its network because client\.eu stopped/)
    await movesTo(t, b, () => rig.container('edge.eu').restart())
  })
})
