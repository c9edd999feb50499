// Each defect planted in the evidence of two planned moves is attributed to the right move.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Operation } from '#schema/operation.ts'
import { ns, toOperation, write } from '#test/fixtures/histories.ts'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import { b } from '#test/fixtures/layouts.ts'
import { formatInvariantCounts } from '#tools/fuzz/format.ts'
import type { DataSetEvidence } from '#schema/fuzz.ts'
import { checkPlannedMoves, type ExpectedMove, moveInvariant } from './planned-moves.ts'

const moves: readonly ExpectedMove[] = [
  { at: 'method[1]', variant: 'dead app', outcome: 'refused' },
  { at: 'method[3]', variant: 'clean', outcome: 'completed' },
]
/** Step N is recorded from N.5 s to N+1 s. */
const step = (index: number, failed: string | null = null) => {
  return {
    at: `method[${index}]`,
    title: '',
    kind: '',
    fromNs: ns(index * 1000 + 500),
    toNs: ns(index * 1000 + 1000),
    failed,
  }
}
const epochAt = (ms: number) => ({ epoch: ms, region: b, atNs: ns(ms), cause: 'command' as const })
const journal: DataSetEvidence['journal'] = {
  drill: 'fuzz',
  steps: [step(0), step(1), step(2), step(3)],
  epochs: [epochAt(3700)],
  faults: goodRecord().faults.map((fault) => Object.assign({}, fault, { firstNs: ns(0), background: true })),
  lost: {},
  requests: { ok: 1, failed: 0, unknown: 0 },
}
const failureAt = (ms: number, more: Partial<Operation> = {}): Operation => {
  return { ...toOperation(write(ms - 50, ms, 1), 0), outcome: 'failed', ...more }
}
const statuses = (operations: readonly Operation[], change: Partial<typeof journal> = {}): string =>
  checkPlannedMoves(moves, [{ journal: { ...journal, ...change }, operations }])
    .map(({ status }) => status)
    .join()

void test('failures before the first move, probe writes and shed requests are not caused by a move', () => {
  assert.equal(
    statuses([failureAt(900), failureAt(1700, { probe: true }), failureAt(3700, { shed: true })]),
    'pass,pass',
  )
})

void test('one failure during the preparation, the move or its aftermath is a violation despite a background fault', () => {
  for (const ms of [1100, 1700, 2900]) assert.equal(statuses([failureAt(ms)]), 'fail,pass')
  assert.equal(statuses([failureAt(9000, { outcome: 'unknown' })]), 'pass,fail')
})

void test('a failure in another data set is a violation', () => {
  const dataSets = [[], [failureAt(1700)]].map((operations) => ({ journal, operations }))
  assert.equal(checkPlannedMoves(moves, dataSets)[0]?.status, 'fail')
})

void test('a move that should have been refused, or that ends in an error, is a violation', () => {
  assert.equal(statuses([], { epochs: [epochAt(1700), epochAt(3700)] }), 'fail,pass')
  assert.equal(statuses([], { steps: [step(0), step(1, 'no outcome')], epochs: [] }), 'fail')
})

void test('the unused epoch of an aborted move does not count as a completed move', () => {
  assert.equal(statuses([], { epochs: [{ ...epochAt(1700), region: null }, epochAt(3700)] }), 'pass,pass')
})

void test('a refused clean move and missing operations are inconclusive', () => {
  assert.equal(statuses([], { epochs: [] }), 'pass,unknown')
  assert.equal(statuses([], { requests: { ok: null, failed: null, unknown: null } }), 'unknown,unknown')
})

void test('the summary counts only conclusive checks', () => {
  const checks = checkPlannedMoves(moves, [{ journal: { ...journal, epochs: [] }, operations: [] }])
  assert.deepEqual(formatInvariantCounts([moveInvariant, 'another'], checks), [
    'a planned move fails no request: 1 checked (1 dead app, refused)',
    'another: never checked',
  ])
})
