// What `steady` looks at: whole seconds since the last fault or order, and what hangs as well.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Operation } from '#protocol/operation.ts'
import { runbook as runbookShape } from '#protocol/runbook.ts'
import { toOperation, write } from '#test/fixtures/histories.ts'
import { missingForSteady } from './steadiness.ts'

const runbookWith = (p99: string, commit: string) =>
  runbookShape.parse({
    title: 'A drill',
    topology: { commit },
    load: { rate: '10/s', reads: 0, from: ['na'] },
    'steady-state-hypothesis': { 'success-rate': '>= 95%', p99 },
    method: [{ hold: '1s' }],
  })
const all = Array.from({ length: 100 }, (_, index) => toOperation(write(index * 100, index * 100 + 20, 1), index))
const originNs = BigInt(all[0]?.intendedNs ?? 0)
const at = (ms: number): bigint => originNs + BigInt(ms) * 1_000_000n

/** Looked at 9 s after the first operation. */
function missing(operations: readonly Operation[], disturbedMs = 0, p99 = '<= 500ms', commit = 'quorum'): string {
  const endedSince = (ns: bigint): readonly Operation[] => operations.filter((each) => BigInt(each.doneNs) >= ns)
  const known = new Set(operations.map(({ seq }) => seq))
  return missingForSteady({
    endedSince,
    hangingIn: (_, fromNs, untilNs) =>
      all.filter(
        (each) => BigInt(each.intendedNs) >= fromNs && BigInt(each.intendedNs) < untilNs && !known.has(each.seq),
      ).length,
    runbook: runbookWith(p99, commit),
    nowNs: at(9000),
    disturbedNs: at(disturbedMs),
  }).join()
}

void test('a service that answers all is steady, once 3 s have passed since the last fault or order', () => {
  const until = all.filter((each) => BigInt(each.doneNs) <= at(9000))
  assert.equal(missing(until), '')
  assert.equal(missing(until, 4900), '')
  assert.match(missing(until, 5100), /3 s of operations since the last fault or order/)
})

void test('where latency is nearly free, what is under way may still succeed, and no more time is waited for', () => {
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

void test('operations that hang are no success: every second one, or all since a moment', () => {
  const until = all.filter((each) => BigInt(each.doneNs) <= at(9000))
  assert.match(missing(until.filter(({ seq }) => seq < 50 || seq % 2 === 0)), /^na: 15 of 30 operations succeeded/)
  assert.match(missing(until.filter(({ seq }) => seq < 75)), /^na: 25 of 30 operations succeeded/)
  assert.match(missing([]), /^na: 0 of \d+ operations succeeded, p99 none/)
})

void test('with commit: async an order that is not found was lost, and does not keep a world from being steady', () => {
  const withReads = (status: number): readonly Operation[] =>
    all.map((each) => (each.seq % 2 === 0 ? each : { ...each, kind: 'read', outcome: 'failed', status }))
  assert.equal(missing(withReads(404), 0, '<= 500ms', 'async'), '')
  assert.match(missing(withReads(503), 0, '<= 500ms', 'async'), /15 of 30/)
  assert.match(missing(withReads(404)), /15 of 30/)
})
