// Fault monitoring in a fake world: why and when a fault ended early, and gaps in monitoring.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { z } from 'zod'
import type { FaultSpec } from '#schema/faults/faults.ts'
import { clockReply, type LedgerEntry } from '#schema/world/wan.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { overrideGateway } from '#test/fixtures/override-gateway.ts'
import { allFaultExamples } from '#test/fixtures/fault-examples.ts'
import { isMomentary } from '../fault.ts'
import { healFault, injectFault } from '../inject.ts'
import { parseFault } from '../fault-schema.ts'
import { faultOf } from '../library.ts'
import { FaultMonitor } from './fault-monitor.ts'

interface Rig {
  readonly world: FakeWorld
  readonly monitor: FaultMonitor
  readonly entry: LedgerEntry
  readonly firstNs: bigint
  readonly reported: string[]
  nowMs: number
}

const spec = (options: object): FaultSpec => parseFault({ id: 'x', ...options })
const paused = spec({ kind: 'container-pause', target: 'controller.c' })
const dead = spec({ kind: 'container-kill', target: 'app.a, redis.a' })
const cut = spec({ kind: 'partition', target: 'region a', for: '15s' })

async function watched(fault: FaultSpec, world = createFakeWorld()): Promise<Rig> {
  const reported: string[] = []
  const state = { world, reported, nowMs: 0 }
  const monitor = new FaultMonitor(world, {
    nowMs: () => state.nowMs,
    onEnded: (id, { why }) => reported.push(`${id}: ${why}`),
    onSnapshot: () => {},
  })
  await monitor.start()
  const { entry, onset } = await injectFault(world, 'drill', fault)
  monitor.begin(entry, onset)
  await monitor.poll()
  return Object.assign(state, { monitor, entry, firstNs: onset.firstNs })
}

const why = ({ monitor, entry }: Rig): string | null => monitor.observed(entry.id).ended?.why ?? null

void describe('detecting the end of a fault', () => {
  void test('an unpause between two polls is detected and dated from the Docker event', async () => {
    const rig = await watched(paused)
    await rig.monitor.poll()
    const before = BigInt((await rig.world.gateway.wan(clock)).monotonicNs)
    rig.world.emit('controller.c', 'unpause', -2)
    await rig.monitor.poll()
    assert.equal(why(rig), 'container controller.c was unpaused externally')
    const atNs = rig.monitor.observed(rig.entry.id).ended?.atNs ?? 0n
    assert.ok(atNs >= before - 2_000_000n && atNs <= before + 10_000_000n, `${atNs} is not close to ${before}`)
    assert.deepEqual(rig.reported, ['drill.x: container controller.c was unpaused externally'])
  })

  void test('a poll that started before the fault contributes only its events', async () => {
    const world = createFakeWorld()
    const monitor = new FaultMonitor(world, { nowMs: () => 0, onEnded: () => {}, onSnapshot: () => {} })
    await monitor.start()
    for (const receives of [false, true]) {
      // The poll receives a stale container list after the fault has begun.
      const requestStarted = Promise.withResolvers<undefined>()
      const answered = Promise.withResolvers<undefined>()
      const containers = world.containers.bind(world)
      const before = await containers()
      world.containers = async () => {
        requestStarted.resolve(undefined)
        await answered.promise
        return before
      }
      const looking = monitor.poll()
      await requestStarted.promise
      const { entry, onset } = await injectFault(world, receives ? 'other' : 'drill', dead)
      monitor.begin(entry, onset)
      if (receives) world.emit('redis.a', 'start')
      world.containers = containers
      answered.resolve(undefined)
      await looking
      const found = monitor.observed(entry.id).ended?.why ?? null
      assert.equal(found, receives ? 'container redis.a was started externally' : null)
      await monitor.poll()
      assert.equal(monitor.observed(entry.id).ended?.why ?? null, found)
      await monitor.end(entry.id)
      await healFault(world, entry)
    }
    monitor.stop()
  })

  void test('stopping the monitor during a poll or during startup closes the event stream', async () => {
    for (const isStarted of [true, false]) {
      const world = createFakeWorld()
      const monitor = new FaultMonitor(world, { nowMs: () => 0, onEnded: () => {}, onSnapshot: () => {} })
      if (isStarted) await monitor.start()
      const atWork = isStarted ? [monitor.poll(), monitor.poll(), monitor.poll()] : [monitor.start()]
      monitor.stop()
      await Promise.all(atWork)
      await monitor.poll()
      assert.equal(world.openEventStreams, 0, `started: ${isStarted}`)
    }
  })

  void test('a heal by another process is reported as a heal, not as its side effect', async () => {
    const rig = await watched(paused)
    await healFault(rig.world, rig.entry)
    rig.world.emit('controller.c', 'unpause')
    await rig.monitor.poll()
    assert.equal(why(rig), 'another process healed it')
  })

  void test('a fault ends when its heal starts or its ledger entry disappears', async () => {
    const rig = await watched(dead)
    await rig.world.wan.markHealing(rig.entry.id)
    await rig.monitor.poll()
    assert.equal(why(rig), 'another process healed it')
    const other = await watched(dead)
    other.world.ledger.splice(0)
    await other.monitor.poll()
    assert.equal(why(other), 'another process healed it')
  })

  void test('the container state is used if there is no event', async () => {
    const rig = await watched(paused)
    rig.world.setState('controller.c', 'running')
    await rig.monitor.poll()
    assert.equal(why(rig), 'container controller.c is running, not paused')
  })

  void test('an external start ends a kill, even if the container exits again immediately', async () => {
    const rig = await watched(dead)
    rig.world.emit('redis.a', 'start')
    rig.world.emit('redis.a', 'die')
    await rig.monitor.poll()
    assert.equal(why(rig), 'container redis.a was started externally')
  })

  void test('earlier events and events of other containers are ignored', async () => {
    const world = createFakeWorld()
    const rig = await watched(dead, world)
    world.emit('redis.b', 'start')
    world.emit('redis.a', 'start', -60_000)
    await rig.monitor.poll()
    assert.equal(why(rig), null)
  })

  void test('an expiry in the WAN is reported with its exact time', async () => {
    const rig = await watched(cut)
    const atNs = BigInt(rig.entry.injectedNs) + 15_000_000_007n
    rig.world.links.length = 0
    // The end of an earlier fault with the same ID.
    rig.world.ended.push({ id: 'drill.x', why: 'removed', atNs: String(BigInt(rig.entry.injectedNs) - 1n) })
    rig.world.ended.push({ id: 'drill.x', why: 'expired', atNs: String(atNs) })
    await rig.monitor.poll()
    assert.deepEqual(rig.monitor.observed('drill.x').ended, { atNs, expired: true, why: 'it expired (for: 15s)' })
  })

  void test('a link fault ends if any of its changes is removed', async () => {
    const removed = await watched(cut)
    removed.world.links.length = 0
    removed.world.ended.push({ id: 'drill.x', why: 'removed', atNs: `${removed.entry.injectedNs}9` })
    await removed.monitor.poll()
    assert.equal(why(removed), 'it was removed from the WAN externally')
    const part = await watched(cut)
    part.world.links.pop()
    await part.monitor.poll()
    assert.equal(why(part), 'the WAN no longer has its link change')
  })

  void test('a WAN restart ends a link fault', async () => {
    const rig = await watched(cut)
    rig.world.wanState.sinceNs = BigInt(rig.entry.injectedNs) + 7n
    await rig.monitor.poll()
    assert.deepEqual(rig.monitor.observed('drill.x').ended, {
      atNs: rig.world.wanState.sinceNs,
      expired: false,
      why: 'the WAN was restarted',
    })
  })

  void test('a heal by the watchdog at the planned end is reported as an expiry', async () => {
    const rig = await watched({ ...spec({ kind: 'container-pause', target: 'controller.c' }), for: 1 })
    rig.world.emit('controller.c', 'unpause')
    await rig.monitor.poll()
    assert.equal(why(rig), 'it expired (for: 1ms): container controller.c was unpaused externally')
  })

  void test('repairing the fence device ends fence-break', async () => {
    const rig = await watched(spec({ kind: 'fence-break', target: 'fence device' }))
    assert.equal(why(rig), null)
    await rig.world.gateway.wan({ ...clock, method: 'POST', path: '/fence/repair', reply: anything })
    await rig.monitor.poll()
    assert.equal(why(rig), 'the WAN no longer has its fence device failure')
  })

  void test('a lifted limit is detected as soon as Docker reports an update', async () => {
    const rig = await watched(spec({ kind: 'cpu-starvation', target: 'app.a' }))
    rig.world.limits.clear()
    await rig.monitor.poll()
    assert.equal(why(rig), null, 'limits are probed only every 5 s')
    rig.world.emit('app.a', 'update')
    await rig.monitor.end('drill.x')
    assert.equal(why(rig), 'the limit of app.a was changed (CPU: unlimited)')
  })

  void test('restarting a DNS server ends dns-fail', async () => {
    const world = createFakeWorld(referenceTopology.parse({ steering: 'dns' }))
    const rig = await watched(spec({ kind: 'dns-fail', target: 'dns.a' }), world)
    world.emit('dns.a', 'die')
    await rig.monitor.poll()
    assert.equal(why(rig), 'container dns.a died')
  })

  void test('events after monitoring stops are ignored, and an end is reported once', async () => {
    const rig = await watched(paused)
    await rig.monitor.end('drill.x')
    rig.world.emit('controller.c', 'unpause')
    await rig.monitor.poll()
    assert.equal(why(rig), null)
    const other = await watched(paused)
    other.world.setState('controller.c', 'running')
    await other.monitor.poll()
    await other.monitor.poll()
    assert.equal(other.reported.length, 1)
  })
})

for (const byMs of [3_600_000, -3_600_000])
  void test(`after a wall clock step of ${byMs / 1000} s, events are still detected and dated within the poll interval`, async () => {
    const world = createFakeWorld()
    let wallMs = 1_000_000
    const wan = world.gateway.wan.bind(world.gateway)
    const onWallTime: FakeWorld = Object.assign(world, {
      ...overrideGateway(world, {
        wan: ((call) =>
          wan(call).then((reply) =>
            call.path === '/snapshot' ? Object.assign(reply as object, { wallMs }) : reply,
          )) as typeof wan,
      }),
    })
    const rig = await watched(paused, onWallTime)
    const lastNs = BigInt((await wan(clock)).monotonicNs)
    // The event is timestamped before the clock step but processed after it.
    world.emit('controller.c', 'unpause', wallMs)
    wallMs += byMs
    await rig.monitor.poll()
    const atNs = rig.monitor.observed('drill.x').ended?.atNs ?? 0n
    assert.ok(atNs > rig.firstNs && atNs <= lastNs + 50_000_000n, `${atNs} after ${lastNs}`)
  })

void describe('monitoring gaps', () => {
  void test('a WAN outage is a monitoring gap for a partition but not for a pause', async () => {
    for (const [fault, unmonitoredMs] of [
      [cut, 9000],
      [paused, 4000],
    ] as const) {
      const rig = await watched(fault)
      rig.world.wanState.isDead = true
      for (const nowMs of [1000, 5000]) {
        rig.nowMs = nowMs
        await rig.monitor.poll()
      }
      rig.world.wanState.isDead = false
      rig.nowMs = 9000
      await rig.monitor.end('drill.x')
      assert.equal(rig.monitor.observed('drill.x').unmonitoredMs, unmonitoredMs, fault.kind)
    }
  })

  void test('a broken Docker event stream is a monitoring gap, even if container states are readable', async () => {
    const rig = await watched(paused)
    const events = rig.world.events.bind(rig.world)
    rig.world.breakEvents()
    await rig.world.containers()
    rig.world.events = () => Promise.reject(new Error('Docker failed'))
    rig.nowMs = 6000
    await rig.monitor.poll()
    rig.world.events = events
    rig.nowMs = 8000
    await rig.monitor.end('drill.x')
    assert.equal(rig.monitor.observed('drill.x').unmonitoredMs, 8000)
  })
})

void test('only faults without claims are instantaneous', () => {
  const momentary = new Set<string>()
  for (const { kind } of allFaultExamples()) {
    const handler = faultOf({ stack: 'reference' }, kind)
    if (!isMomentary(handler)) continue
    momentary.add(kind)
    assert.ok(handler.claims === undefined, kind)
  }
  assert.deepEqual([...momentary].toSorted(), ['process-crash', 'rolling-restart'])
})

const anything = z.unknown()
const clock = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs: 1 } as const
