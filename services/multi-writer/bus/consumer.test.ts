import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { eventId, type GroupName, groupNames, type Offsets } from '#services/shared/multi-writer/delivery.ts'
import { a as regionA, b as regionB, c as regionC } from '#test/fixtures/layouts.ts'
import { Consumer, decodeRecord } from './consumer.ts'
import { leaseMs, Sink } from './sink.ts'

const regions = [regionA, regionB, regionC]

/** One group whose commits replicate only on demand. Members are addressed by the index of their region. */
function createGroup(group: GroupName, size = regions.length) {
  const sink = new Sink({ home: regionA, regions: regions.slice(0, size) })
  sink.report.effects = []
  const commits: Offsets[] = []
  const state = { nowMs: 0, seq: 0, starts: 0, calls: 0, dropRequest: 0, dropReply: 0 }
  const start = (index: number): Consumer => {
    const identity = { region: regions[index]!, member: `${(state.starts += 1)}` }
    const consumer = new Consumer(group, {
      commit: async (offsets) => void commits.push(offsets),
      sync: async (request) => {
        state.calls += 1
        if (state.calls === state.dropRequest) throw new RangeError('dropped')
        const reply = sink.sync({ ...request, ...identity }, state.nowMs)
        if (state.calls === state.dropReply) throw new RangeError('dropped')
        return reply
      },
    })
    for (let seq = 1; seq <= state.seq; seq += 1) consumer.receive({ origin: regionB, seq })
    return consumer
  }
  const members = regions.map((_, index) => start(index))
  const actions = {
    poll: (index: number) => members[index]!.poll(state.nowMs).catch((error) => assert.ok(error instanceof RangeError)),
    write: () => {
      state.seq += 1
      for (const member of [...members, ...members]) member.receive({ origin: regionB, seq: state.seq })
    },
    replicate: (index: number) => commits.forEach((offsets) => members[index]!.learnCommit(offsets)),
    restart: (index: number) => void (members[index] = start(index)),
    expire: () => void (state.nowMs += leaseMs + 1),
    dropRequest: (skip: number) => void (state.dropRequest = state.calls + skip + 1),
    dropReply: (skip: number) => void (state.dropReply = state.calls + skip + 1),
  }
  const settle = async (...alive: number[]): Promise<void> => {
    for (let round = 0; round < 30; round += 1, state.nowMs += 200)
      for (const index of alive) {
        actions.replicate(index)
        await actions.poll(index)
      }
  }
  return {
    ...actions,
    settle,
    members,
    state,
    commits,
    sink,
    effects: () => sink.report.effects!.map(({ seq }) => seq),
  }
}

for (const [name, isReplicated, expected] of [
  ['at-most-once', true, [1, 3]],
  ['at-most-once', false, [1, 2, 3]],
  ['at-least-once', true, [1, 2, 3]],
  ['at-least-once', false, [1, 2, 2, 3]],
  ['deduplicating', false, [1, 2, 3]],
] as const)
  void test(`${name} applies ${expected.join()} if the leader dies and its last commit ${isReplicated ? 'survives' : 'is lost'}`, async () => {
    const group = createGroup(name)
    group.write()
    await group.settle(0, 1, 2)
    group.write()
    await group.poll(0)
    await group.poll(0)
    if (!isReplicated) group.commits.pop()
    group.write()
    await group.settle(1, 2)
    assert.deepEqual(group.effects(), expected)
    assert.notEqual(group.sink.report.region, regionA)
    await group.settle(0, 1, 2)
    assert.equal(group.sink.report.region, regionA)
  })

void test('at-most-once needs no standby in a world of one region', async () => {
  const group = createGroup('at-most-once', 1)
  group.write()
  await group.settle(0)
  assert.deepEqual(group.effects(), [1])
})

const faults = fc.constantFrom(
  'write',
  'write',
  'replicate',
  'replicate',
  'restart',
  'expire',
  'dropRequest',
  'dropReply',
)
const schedules = fc.array(fc.tuple(fc.oneof(fc.constant('poll'), faults), fc.nat(2)), {
  minLength: 80,
  maxLength: 200,
})

for (const name of groupNames)
  void test(`${name} keeps its guarantee and catches up after restarts, lost messages and expired leases`, () =>
    fc.assert(
      fc.asyncProperty(schedules, async (schedule) => {
        const group = createGroup(name)
        group.write()
        for (const [action, index] of schedule) await group[action](index)
        await group.settle(0, 1, 2)
        const distinct = [...new Set(group.effects())]
        assert.deepEqual(group.sink.report.finished, { [regionB]: group.state.seq })
        if (name !== 'at-least-once') assert.deepEqual(group.effects(), distinct)
        if (name !== 'at-most-once')
          assert.deepEqual(
            distinct,
            Array.from({ length: group.state.seq }, (_, index) => index + 1),
          )
      }),
      { numRuns: 300, seed: 1 },
    ))

for (const name of groupNames)
  void test(`${name} waits for a record that Kafka lost and its origin resends`, async () => {
    const group = createGroup(name, 1)
    for (const seq of [1, 3, 2, 3]) {
      group.members[0]!.receive({ origin: regionB, seq })
      await group.settle(0)
    }
    assert.deepEqual(group.effects(), [1, 2, 3])
  })

void test("another member's commit closes a gap", async () => {
  const group = createGroup('at-least-once', 1)
  group.members[0]!.receive({ origin: regionB, seq: 3 })
  group.members[0]!.learnCommit({ [regionB]: 2 })
  await group.settle(0)
  assert.deepEqual(group.effects(), [3])
})

void test('skips malformed records', () => {
  const seqs = ['{', 'null', '{"seq":"1"}', '{"seq":1}'].map(
    (text) => decodeRecord(eventId, regionB, Buffer.from(text))?.seq,
  )
  assert.deepEqual(seqs, [undefined, undefined, undefined, 1])
})
