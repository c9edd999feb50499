import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { standardLayout } from '#schema/topology/layout.ts'
import { FakeClient, fakePlan } from '#test/fixtures/fake-client.ts'
import type { AreaLoad } from '#judge/measure/record.ts'
import { na } from '#test/fixtures/layouts.ts'
import { skipPauses } from '#test/fixtures/skip-pauses.ts'
import { OperationReader } from './operation-reader.ts'

interface Rig {
  readonly client: FakeClient
  readonly reader: OperationReader
  readonly taken: number[]
  readonly lost: string[]
  readonly finish: (planned: number) => Promise<AreaLoad>
}

function createRig(gateway = () => Promise.resolve()): Rig {
  const client = new FakeClient()
  const taken: number[] = []
  const lost: string[] = []
  const reader = new OperationReader({
    layout: standardLayout,
    area: na,
    client,
    gateway,
    keep: (batch) => taken.push(...batch.map(({ seq }) => seq)),
    lost: (why) => lost.push(why),
  })
  reader.begin(fakePlan)
  const finish = (planned: number) =>
    reader.finish({ untilNs: 9n, planned: () => planned, giveUpAtMs: performance.now() + 250 })
  return { client, reader, taken, lost, finish }
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)

void test('reads started during a fetch share one more fetch, without duplicates or gaps', async () => {
  const { client, reader, taken } = createRig()
  const answers: (() => void)[] = []
  client.beforeResponse = () => new Promise((resolve) => answers.push(resolve))
  client.end(0, 1)
  const first = reader.read()
  while (client.fetches < 1) await Promise.resolve()
  client.end(2)
  const callers = [reader.read(), reader.read(), reader.read()]
  await new Promise(setImmediate)
  client.beforeResponse = () => Promise.resolve()
  for (const answer of answers) answer()
  await first
  await Promise.all(callers)
  assert.deepEqual(taken, [0, 1, 2])
  assert.deepEqual([client.fetches, client.maxConcurrentFetches, reader.repeated], [2, 1, 0])
})

void test('ignores and counts a duplicate sequence number', async () => {
  const { client, reader, taken, finish } = createRig()
  client.end(0, 1, 1, 2)
  client.plannedCount = 3
  assert.deepEqual(await finish(3), { planned: 3, sent: 3, reason: null })
  assert.deepEqual([taken, reader.repeated], [[0, 1, 2], 1])
})

void test('refetches a lost response without creating duplicates', async () => {
  const { client, reader, taken } = createRig()
  client.end(...upTo(10))
  client.responsesToLose = 1
  await assert.rejects(reader.read(), /the connection broke/)
  client.end(10)
  await reader.read()
  assert.deepEqual(taken, upTo(11))
})

void test('continues after the client drops old operations, and reports the gap', async () => {
  const { client, reader, taken, finish } = createRig()
  client.end(...upTo(100))
  client.first = 40
  await reader.read()
  client.end(100)
  const { reason } = await finish(101)
  assert.deepEqual(taken, upTo(101).slice(40))
  const why = 'client.na had dropped its oldest operations before they could be fetched'
  assert.equal(reason, `${why}: operations 0 to 39 were never collected`)
})

void test('ignores the new log of a restarted client, and reports the missing operations', async () => {
  const { client, reader, taken, lost, finish } = createRig()
  client.end(...upTo(161))
  await reader.read()
  client.restart(14_200)
  await reader.read()
  client.end(0, 1, 2)
  await reader.read()
  const why = 'client.na was restarted 14.20 s into the load'
  assert.deepEqual(await finish(600), {
    planned: 600,
    sent: null,
    reason: `${why}: operations 161 to 599 were never collected`,
  })
  assert.deepEqual([taken, lost], [upTo(161), [why]])
})

void test('reports a client that lost its load before the first read', async () => {
  const { client, taken, finish } = createRig()
  client.end(0)
  client.restart(100)
  assert.equal((await finish(2)).reason, 'client.na has no load for this drill: operations 0 to 1 were never collected')
  assert.deepEqual(taken, [])
})

void test('stops reading a client that has received a different load plan', async () => {
  const { client, reader, taken, finish } = createRig()
  client.end(0, 1)
  await reader.read()
  client.takeOtherLoad()
  client.end(0, 1, 2, 3)
  await reader.read()
  assert.equal(
    (await finish(4)).reason,
    'client.na received a different load plan: operations 2 to 3 were never collected',
  )
  assert.deepEqual(taken, [0, 1])
})

void test('distinguishes an unresponsive client from an unreachable gateway', async () => {
  const dead = createRig()
  dead.client.end(0)
  await dead.reader.read()
  dead.client.failure = 'connection refused'
  const reason = 'client.na is not responding (connection refused): operation 1 was never collected'
  assert.deepEqual(await dead.finish(2), { planned: 2, sent: null, reason })
  const cut = createRig(() => Promise.reject(new Error('ECONNREFUSED')))
  cut.client.failure = 'socket hang up'
  assert.equal(
    (await cut.finish(2)).reason,
    'the gateway is unreachable (ECONNREFUSED): operations 0 to 1 were never collected',
  )
})

void test('reads a client to the end if it recovers before the deadline', async () => {
  const { client, taken, finish } = createRig()
  client.end(...upTo(50))
  client.failure = 'connection refused'
  const finished = finish(50)
  while (client.fetches > 0) await Promise.resolve()
  client.failure = null
  client.responsesToLose = 1
  assert.deepEqual(await finished, { planned: 50, sent: 50, reason: null })
  assert.deepEqual([taken, client.endedAtNs], [upTo(50), 9n])
})

void test('waits for operations in flight, and reports a load that was stopped early', async () => {
  const { client, taken, finish } = createRig()
  client.end(0, 2)
  client.plannedCount = 3
  client.inFlight = 1
  const finished = finish(5)
  while (client.endedAtNs === null) await new Promise(setImmediate)
  client.end(1)
  client.inFlight = 0
  const { sent, reason } = await finished
  assert.deepEqual([sent, taken], [3, [0, 2, 1]])
  assert.match(reason ?? '', /^the load of client.na was stopped before the drill ended: operations 3 to 4 were/)
})

void test('reports an operation whose outcome never arrives', async () => {
  const { client, finish } = createRig()
  client.end(0, 2)
  client.plannedCount = 3
  const { reason } = await finish(3)
  assert.equal(reason, 'client.na did not report every outcome: operation 1 was never collected')
})

void test('endedSince returns exactly the operations completed since the given time', async () => {
  const { client, reader } = createRig()
  client.end(...upTo(30))
  await reader.read()
  for (const ms of [0, 1, 2, 15, 29, 30, 31])
    assert.deepEqual(
      reader.endedSince(BigInt(ms) * 1_000_000n).map(({ seq }) => seq),
      upTo(30).filter((seq) => seq + 1 >= ms),
    )
})

void test('under random failures and concurrent reads, each operation is collected once or reported missing', async (context) => {
  skipPauses(context)
  const events = fc.array(fc.constantFrom('end', 'read', 'cut', 'lose', 'drop'), { maxLength: 40 })
  await fc.assert(
    fc.asyncProperty(events, fc.integer({ min: 1, max: 4 }), async (actions, pageSize) => {
      const { client, reader, taken, finish } = createRig()
      client.pageSize = pageSize
      const reads: Promise<unknown>[] = []
      let next = 0
      for (const action of actions) {
        if (action === 'end') client.end(next++, next++)
        if (action === 'cut') client.failure = client.failure === null ? 'cut' : null
        if (action === 'lose') client.responsesToLose += 1
        if (action === 'drop') client.first = Math.min(client.log.length, client.first + 1)
        if (action === 'read') reads.push(reader.read().catch(() => {}))
        if (action === 'cut') await Promise.resolve()
      }
      client.failure = null
      client.responsesToLose = Math.min(client.responsesToLose, 1)
      await Promise.all(reads)
      const { reason } = await finish(next)
      assert.equal(new Set(taken).size, taken.length)
      assert.equal(client.maxConcurrentFetches <= 1, true)
      assert.equal(reason === null, taken.length === next)
      if (client.first === 0) assert.equal(reason, null)
    }),
    { numRuns: 300 },
  )
})

void test('hangingIn counts the scheduled operations that have not completed', async () => {
  const { client, reader } = createRig()
  client.end(...upTo(400).filter((seq) => seq % 4 !== 0))
  await reader.read()
  const [second, two] = [1_000_000_000n, 2_000_000_000n]
  const hanging = reader.hangingIn(second, two)
  assert.ok(hanging > 10 && hanging < 40, String(hanging))
  assert.equal(reader.hangingIn(0n, second) + hanging, reader.hangingIn(0n, two))
  assert.equal(reader.hangingIn(two, second), 0)
})
