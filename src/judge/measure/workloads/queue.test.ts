import assert from 'node:assert/strict'
import { test } from 'node:test'
import { na } from '#test/fixtures/layouts.ts'
import type { ClientOperation } from '../history/operations.ts'
import type { Drill } from '../measure.ts'
import { coreRules } from '../../rules/table.ts'
import { checkQueue } from './queue.ts'

function write(key: string, sentMs: number, outcome: ClientOperation['outcome'] = 'ok'): ClientOperation {
  return {
    area: na,
    kind: 'write',
    key,
    intendedMs: sentMs,
    sentMs,
    doneMs: sentMs + 10,
    outcome,
    id: null,
    node: null,
    epoch: null,
  }
}
const read = (sentMs: number, value: number): ClientOperation => ({ ...write('progress', sentMs), kind: 'read', value })
/** `y` and `z` are concurrent. */
const writes = [write('u', 0, 'unknown'), write('x', 0), write('y', 100), write('z', 105)]

function check(processed: string, reads: readonly ClientOperation[] = [], doubt: string | null = null) {
  const end = processed.length
  const polls = [{ sentNs: '9000000000', doneNs: '9000000000', end }]
  const evidence = { operations: [...writes, ...reads], heals: [{ atMs: 500, untilMs: 9000 }], missing: null }
  return checkQueue(evidence, 0n, { entries: [...processed.split('').entries()], end, polls, doubt })
}

/** The outcomes for lost and duplicated messages, and then those of the objectives. */
function statuses(queue: ReturnType<typeof check>, objectives = {}): string {
  const drill = { context: { queue, record: { runbook: { objectives }, interruption: null }, missing: null } } as Drill
  const rules = ['no-corruption', ...Object.keys(objectives)].map((name) => coreRules.find(({ id }) => id === name)!)
  return rules
    .flatMap((rule) => rule.judge(drill))
    .map(({ status }) => status)
    .join(' ')
}

for (const [name, processed, counts, expected] of [
  ['concurrent and unacknowledged messages have no order', 'xzyu', [0, 0, 0], 'pass pass'],
  ['a duplicate does not hide a loss', 'xxy', [1, 1, 0], 'fail fail'],
  ['an unacknowledged message can be duplicated', 'uuxyz', [0, 1, 0], 'pass fail'],
  ['a swap is counted', 'yxz', [0, 0, 1], 'pass pass'],
  ['all messages can be lost', '', [3, 0, 0], 'fail unknown'],
] as const)
  void test(name, () => {
    assert.deepEqual(
      Object.values(check(processed).counts).map(({ count }) => count),
      counts,
    )
    assert.equal(statuses(check(processed)), expected)
  })

void test('an objective replaces the check for duplicates', () => {
  assert.equal(statuses(check('xxyz'), { anomalies: { 'duplicated-messages': 1 } }), 'pass pass')
})

void test('a backlog or a shrunken list is neither loss nor a pass', () => {
  for (const result of [check('x', [], 'not drained'), check('x', [read(200, 3)])])
    assert.equal(statuses(result, { 'drain-time': 60_000 }), 'unknown unknown unknown')
})

void test('a message that stays in the backlog misses a time limit', () => {
  assert.equal(statuses(check('x', [], 'not drained'), { 'drain-time': 8000 }), 'unknown unknown fail')
})

void test('reads bracket the delay and the time to drain, except stale ones', () => {
  const result = check('xyz', [read(50, 1), read(800, 1), read(850, 0), read(900, 3)])
  assert.partialDeepStrictEqual(result, { maxDelay: { minMs: 700, maxMs: 810 }, drainTime: { minMs: 300, maxMs: 410 } })
  assert.equal(statuses(result, { 'delivery-delay': 600, 'drain-time': 500 }), 'pass pass fail pass')
})
