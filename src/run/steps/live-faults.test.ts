import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { policy } from '#judge/policy.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { redactor } from '#util/secrets.ts'
import type { FaultSpec } from '#schema/faults/faults.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { type FaultRecord, isUnproven } from '#schema/journal/journal.ts'
import { FaultUnproven, NothingToBreak } from '#chaos/fault.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { healFault } from '#chaos/inject.ts'
import { monitorHosts } from '#observe/machine/host-monitor.ts'
import { LiveFaults } from './live-faults.ts'
import '#cli/register.ts'

const spec = (fields: object): FaultSpec => parseFault({ id: 'x', ...fields })
const cut = { kind: 'partition', target: 'region a' }

interface Rig {
  readonly world: FakeWorld
  readonly faults: LiveFaults
  readonly notes: string[]
  readonly events: string[]
}

function createRig(): Rig {
  const world = createFakeWorld()
  const [notes, events]: [string[], string[]] = [[], []]
  const collector = {
    note: (kind: string, reason: string, _detail?: unknown, atNs?: bigint) => {
      events.push(`${kind}: ${reason}`)
      return Promise.resolve(atNs ?? 0n)
    },
  }
  return {
    world,
    faults: new LiveFaults({ world, drill: 'd', collector, redact: String, hosts: monitorHosts(world, collector) }),
    notes,
    events,
  }
}

const noteIn =
  ({ notes }: Rig) =>
  (text: string): unknown =>
    notes.push(text)

async function injected(fields: object): Promise<Rig> {
  const rig = createRig()
  await rig.faults.inject(spec(fields), noteIn(rig))
  return rig
}

/** Flushes pending promises without advancing the mocked timers. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 200; turn += 1) await Promise.resolve()
}

/** Counts one fault's renewals while other faults are injected every five seconds. */
async function renewalsWithin(context: TestContext, fields: object, seconds: number): Promise<number> {
  mockTimers(context.mock, { apis: ['setTimeout'] })
  const rig = await injected(fields)
  for (let second = 1; second <= seconds; second += 1) {
    if (second % 5 === 0)
      await rig.faults.inject(spec({ kind: 'container-pause', target: 'app.b', id: `y${second}` }), noteIn(rig))
    context.mock.timers.tick(1000)
    await settle()
  }
  return rig.world.done.filter((call) => call === 'POST /ledger d.x renew').length
}

void test('renews an open-ended fault every 10 s', async (context) => {
  assert.equal(await renewalsWithin(context, { kind: 'region-freeze', target: 'region a' }, 35), 3)
})

void test('a fault with a planned end is not renewed', async (context) => {
  assert.equal(await renewalsWithin(context, { kind: 'region-freeze', target: 'region a', for: '10m' }, 35), 0)
})

void test('a fault expires after a one-minute lease, or after its planned duration', async () => {
  for (const [fields, lastsMs, leased] of [
    [cut, 60_000, true],
    [{ ...cut, for: '15s' }, 15_000, undefined],
  ] as const) {
    const { world } = await injected(fields)
    const [entry] = world.ledger
    assert.equal(Number(BigInt(entry?.expiresNs ?? 0) - BigInt(entry?.injectedNs ?? 0)) / 1e6, lastsMs)
    assert.equal(entry?.leased, leased)
    assert.ok(world.links.every((change) => change.expiresInMs === lastsMs))
  }
})

void test('records when a partition expired, and mentions it when healing', async () => {
  const rig = await injected({ ...cut, for: '15s' })
  const firstNs = BigInt(rig.faults.records[0]?.firstNs ?? 0)
  const endedNs = `${firstNs + 15_000_000_000n}`
  rig.world.links.length = 0
  rig.world.ended.push({ id: 'd.x', why: 'expired', atNs: endedNs })
  await rig.faults.heal('x', noteIn(rig))
  const [record] = rig.faults.records
  assert.deepEqual([record?.endedNs, record?.endedBy], [endedNs, 'it expired (for: 15s)'])
  assert.match(rig.notes[1] ?? '', /^the fault had already ended 15\.00? s after it began: it expired \(for: 15s\)$/)
  assert.ok(
    rig.events.some((event) => event.startsWith('fault-ended: partition of region a ended before it was healed')),
  )
  assert.ok(record?.healBeganNs != null && record.healedNs != null)
  assert.ok(BigInt(record.healBeganNs) <= BigInt(record.healedNs))
  assert.deepEqual(rig.world.ledger, [])
})

void test('a partition that lasts until healed has no early end, and takes its heal time from the WAN', async () => {
  const rig = await injected(cut)
  await rig.faults.heal('x', noteIn(rig))
  const [record] = rig.faults.records
  assert.deepEqual([record?.endedNs, record?.endedBy, record?.momentary], [null, null, false])
  assert.equal(record?.healedNs, rig.world.ended[0]?.atNs)
  await rig.faults.heal('x', noteIn(rig))
  assert.equal(rig.notes.length, 2)
})

void test('records a fault that fails verification with a duration of zero', async () => {
  const rig = createRig()
  rig.world.stuck.add('redis.b')
  await assert.rejects(
    rig.faults.inject(spec({ kind: 'region-freeze', target: 'region b' }), noteIn(rig)),
    FaultUnproven,
  )
  const [record] = rig.faults.records
  assert.equal(record?.endedNs, record?.firstNs)
  assert.match(record?.endedBy ?? '', /^it could not be fully verified: .*not paused: redis\.b$/)
  rig.world.stuck.clear()
  assert.deepEqual(await rig.faults.healRest(() => {}), [])
})

void test('a fault is in the record while it is injected, and stays unproven if its proof fails', async () => {
  const rig = createRig()
  let during: readonly FaultRecord[] = []
  rig.world.pause = async () => void (during = rig.faults.records)
  await assert.rejects(
    rig.faults.inject(spec({ kind: 'container-pause', target: 'app.b' }), noteIn(rig)),
    FaultUnproven,
  )
  assert.partialDeepStrictEqual(during, [{ id: 'x', target: 'app.b', healedNs: null, endedNs: null }])
  assert.deepEqual(rig.faults.records.map(isUnproven), [true])
})

void test('a fault that finds nothing to break leaves no record', async () => {
  const rig = createRig()
  rig.world.pause = () => Promise.reject(new NothingToBreak('app.b is not running'))
  await assert.rejects(
    rig.faults.inject(spec({ kind: 'container-pause', target: 'app.b' }), noteIn(rig)),
    NothingToBreak,
  )
  assert.deepEqual(rig.faults.records, [])
})

void test('records when a killed process restarts, without waiting for the heal', { timeout: 20_000 }, async () => {
  const rig = createRig()
  let isKilled = false
  let started = 40
  rig.world.onExec = (_container, argv) => {
    isKilled ||= argv.length > 3
    const line = isKilled && started === 40 ? '' : `8\t1\tS\t${started}\tnode\tnode main.ts\n`
    return `90\n1\t0\tS\t5\ttini\ttini\n${line}`
  }
  await rig.faults.inject(spec({ kind: 'process-crash', target: 'app.b', process: 'node' }), noteIn(rig))
  const availableNs = (): string | null | undefined => rig.faults.records[0]?.availableNs
  assert.equal(rig.faults.records[0]?.momentary, true)
  assert.equal(availableNs(), null)
  started = 80
  while (availableNs() === null) await new Promise((resolve) => setTimeout(resolve, 50))
  assert.ok(BigInt(availableNs() ?? 0) > BigInt(rig.faults.records[0]?.lastNs ?? 0))
})

void test('retries a failed heal at the end', async () => {
  const rig = await injected({ kind: 'container-pause', target: 'app.b' })
  const unpause = rig.world.unpause.bind(rig.world)
  rig.world.unpause = () => Promise.reject(new Error('Docker is not well'))
  await assert.rejects(rig.faults.heal('x', noteIn(rig)), /Docker is not well/)
  const beganNs = rig.faults.records[0]?.healBeganNs
  assert.equal(rig.faults.records[0]?.healedNs, null)
  rig.world.unpause = unpause
  assert.deepEqual(await rig.faults.healRest(() => {}), [])
  assert.equal(rig.faults.records[0]?.healBeganNs, beganNs)
  assert.equal(rig.world.stateOf('app.b'), 'running')
})

void test('a heal that fails in the watchdog ends the drill', async () => {
  const { world, faults } = await injected({ kind: 'container-pause', target: 'app.b', for: '5s' })
  const failing = { ...world, unpause: () => Promise.reject(new Error('Docker is not well')) }
  await assert.rejects(healFault(failing, world.ledger[0]!))
  await faults.stop()
  assert.match(String(faults.healFailed.reason), /Docker is not well/)
})

void test('records the exit code and a bounded, escaped log of a container that exits', async () => {
  const fake = createFakeWorld()
  const world: FakeWorld = {
    ...fake,
    logs: async () => `${'old\n'.repeat(50)}${'x'.repeat(9999)}\n${'  at f\n'.repeat(50)}\u001b[2Jboom\n`,
    events: (sinceMs, onEvent) => fake.events(sinceMs, (event) => onEvent({ ...event, exitCode: 7 })),
  }
  const details: unknown[] = []
  const note = async (_kind: string, _reason: string, detail?: unknown) => BigInt(details.push(detail))
  const redact = redactor(['old'])
  const faults = new LiveFaults({
    world,
    drill: 'd',
    redact,
    collector: { note },
    hosts: monitorHosts(world, { note }),
  })
  await faults.start()
  world.emit('app.b', 'die')
  assert.ok((await faults.stop()) < policy.maxUnmonitoredMs)
  const lastLines = [...Array<string>(7).fill('***'), `${'x'.repeat(299)}…`, '  at f', '\\u001b[2Jboom']
  assert.deepEqual([details, faults.records], [[{ container: 'app.b', exitCode: 7, lastLines }], []])
})
