import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Operation } from '#schema/operation.ts'
import { referenceRunbookSchema } from '#test/fixtures/reference-runbook.ts'
import { toOperation, write } from '#test/fixtures/histories.ts'
import { na } from '#test/fixtures/layouts.ts'
import '#cli/stacks.ts'
import { provisionalRtoMs, unmetRecoveryConditions, unmetSteadyStateConditions } from './steadiness.ts'

const runbookWith = (p99: string) =>
  referenceRunbookSchema.parse({
    title: 'A drill',
    load: { rate: '10/s', reads: 0, from: ['na'] },
    'steady-state-hypothesis': { 'success-rate': '>= 95%', p99 },
    method: [{ hold: '1s' }],
  })
const all = Array.from({ length: 100 }, (_, index) => toOperation(write(index * 100, index * 100 + 20, 1), index))
const originNs = BigInt(all[0]?.intendedNs ?? 0)
const at = (ms: number): bigint => originNs + BigInt(ms) * 1_000_000n

/** Evaluates the steady state 9 s after the first operation. */
function missing(
  operations: readonly Operation[],
  disturbedMs = 0,
  p99 = '<= 500ms',
  conditions = unmetSteadyStateConditions,
): string {
  const endedSince = (ns: bigint): readonly Operation[] => operations.filter((each) => BigInt(each.doneNs) >= ns)
  const known = new Set(operations.map(({ seq }) => seq))
  return conditions({
    endedSince,
    hangingIn: (_, fromNs, untilNs) =>
      all.filter(
        (each) => BigInt(each.intendedNs) >= fromNs && BigInt(each.intendedNs) < untilNs && !known.has(each.seq),
      ).length,
    areas: [na],
    runbook: runbookWith(p99),
    nowNs: at(9000),
    disturbedNs: at(disturbedMs),
  }).join()
}

void test('a healthy service is steady once the 3 s window starts after the last disturbance', () => {
  const until = all.filter((each) => BigInt(each.doneNs) <= at(9000))
  assert.equal(missing(until), '')
  assert.equal(missing(until, 4900), '')
  assert.match(missing(until, 5100), /3 s of operations since the last fault or operator command/)
})

void test('with a high latency limit, pending operations neither count as failed nor delay the result', () => {
  const until = all.filter((each) => BigInt(each.doneNs) <= at(9000))
  assert.equal(missing(until, 0, '<= 1m'), '')
  assert.equal(
    missing(
      until.filter(({ seq }) => seq < 50 || seq % 2 === 0),
      0,
      '<= 1m',
    ),
    '',
  )
})

void test('hanging operations count as failed', () => {
  const until = all.filter((each) => BigInt(each.doneNs) <= at(9000))
  assert.match(missing(until.filter(({ seq }) => seq < 50 || seq % 2 === 0)), /^na: 20 of 35 operations succeeded/)
  assert.match(missing(until.filter(({ seq }) => seq < 75)), /^na: 25 of 30 operations succeeded/)
  assert.match(missing([]), /^na: 0 of \d+ operations succeeded, p99 none/)
})

void test('an area is not steady while the last request of a DNS client group, even before the window, has failed', () => {
  const withGroup = (seqs: readonly number[]) =>
    all.slice(0, 90).map((each): Operation => ({
      ...each,
      population: 'obedient',
      group: Number(seqs.includes(each.seq)),
      outcome: each.seq === 10 ? 'failed' : 'ok',
    }))
  assert.match(missing(withGroup([10])), /na: the last request of a DNS client group failed/)
  assert.equal(missing(withGroup([10, 20])), '')
})

void test('a recovery needs as long without an error as the errors had lasted', () => {
  const failingAt = (seq: number): readonly Operation[] =>
    all.slice(0, 90).with(seq, { ...all[seq]!, outcome: 'failed' })
  assert.equal(missing(failingAt(45)), '')
  assert.match(missing(failingAt(45), 0, undefined, unmetRecoveryConditions), /have not succeeded for long enough/)
  assert.equal(missing(failingAt(45), 2000, undefined, unmetRecoveryConditions), '')
  assert.equal(missing(failingAt(35), 0, undefined, unmetRecoveryConditions), '')
})

void test('a provisional RTO is known once service is steady after an outage', () => {
  const rtoWithOutageUntil = (untilMs: number): number | null => {
    const isDown = ({ intendedNs }: Operation): boolean =>
      BigInt(intendedNs) >= at(1000) && BigInt(intendedNs) < at(untilMs)
    const operations = all
      .filter(({ doneNs }) => BigInt(doneNs) <= at(9000))
      .map((operation): Operation => (isDown(operation) ? { ...operation, outcome: 'failed' } : operation))
    return provisionalRtoMs({
      endedSince: (ns) => operations.filter(({ doneNs }) => BigInt(doneNs) >= ns),
      hangingIn: () => 0,
      areas: [na],
      runbook: runbookWith('<= 500ms'),
      nowNs: at(9000),
      disturbedNs: at(1000),
    })
  }
  assert.deepEqual([1000, 3500, 8000].map(rtoWithOutageUntil), [null, 2500, null])
})
