import assert from 'node:assert/strict'
import { test } from 'node:test'
import { summarizeTables } from '#report/content/consistency.ts'
import { multiWriterRules } from '../rules.ts'
import { compareDelivery, deliveryTable } from './delivery.ts'

const span = { from: { x: 1 }, to: { x: 4, y: 1 } }
const parse = (text: string) => text.split(' ').map((id) => ({ origin: id[0]!, seq: Number(id[1]) }))

function judge(effects: string | null, finished = span.to) {
  const report = { region: 'x', finished, effects: effects === null ? null : parse(effects) }
  const delivery = compareDelivery(span, {
    'at-most-once': report,
    'at-least-once': report,
    deduplicating: report,
  })
  const record = { stackEvidence: { unmerged: [], readErrors: [], delivery } }
  const checks = [multiWriterRules.find(({ id }) => id === 'event-delivery')!.judge({ record } as never)].flat()
  const tables = [deliveryTable(delivery)]
  return { statuses: checks.map(({ status }) => status).join(' '), row: tables[0]?.rows[0]?.slice(1), tables, checks }
}

for (const [planted, effects, row, statuses] of [
  ['interleaved origins', 'x2 x3 y1 x4', [4, 0, 0, 0], 'pass pass pass'],
  ['events of other drills', 'x5 x2 x1 x1 x3 x4 y1', [4, 0, 0, 0], 'pass pass pass'],
  ['a gap', 'x2 x4 y1', [3, 1, 0, 0], 'pass fail fail'],
  ['a lost tail and a lost origin', 'x2 x3', [2, 2, 0, 0], 'pass fail fail'],
  ['a replay', 'x2 x3 x2 x3 x4 y1', [4, 0, 2, 1], 'fail pass fail'],
  ['a duplicate that hides a loss in the total', 'x2 x2 x4 y1', [3, 1, 1, 0], 'fail fail fail'],
  ['a swap', 'x3 x2 x4 y1', [4, 0, 0, 1], 'pass pass fail'],
] as const)
  void test(`counts ${planted}`, () => {
    assert.deepEqual(judge(effects).row, row)
    assert.equal(judge(effects).statuses, statuses)
  })

void test('a group that has not caught up is unknown, unless it has already violated its guarantee', () => {
  const { statuses, row, checks } = judge('x2 x2', { x: 2, y: 0 })
  assert.equal(statuses, 'fail unknown fail')
  assert.deepEqual(row, [1, 'unknown', 1, 0])
  assert.match(checks[1]!.reason, /not caught up; 3 changes/)
})

void test('the terminal summary shows the table', () => {
  assert.match(summarizeTables(judge('x2 x4 y1')).join('\n'), /^Event delivery,group .*\n,at-most-once +3 +1 +0 +0/)
})

void test('a restarted sink is not mistaken for loss', () => {
  assert.equal(judge(null).statuses, 'unknown unknown unknown')
})
