// Valid and impossible results of counter reads. Every history here has one counter, `c`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { recordOf, write, withSettings } from '#test/fixtures/histories.ts'
import type { ClientOperation } from '#harness/measure/history/operations.ts'
import { measure } from '#harness/measure/measure.ts'
import type { DrillRecord } from '#harness/measure/record/record.ts'

const add = (id: string, sentMs: number, doneMs: number, epoch = 1): ClientOperation =>
  write(sentMs, doneMs, epoch, { id: id, key: `c/${id}` })
const endedAs = (outcome: 'failed' | 'unknown', each: ClientOperation): ClientOperation => ({
  ...each,
  outcome,
  id: null,
  epoch: null,
})
/** @param latest ID of the latest increment included in the total */
const read = (sentMs: number, total: number, latest: string | null): ClientOperation => ({
  ...write(sentMs, sentMs + 50, 1),
  kind: 'read',
  key: 'c',
  id: latest,
  value: total,
})

const recorded = (...operations: readonly ClientOperation[]): DrillRecord =>
  recordOf([[0, { hold: '10s' }]], operations, { load: { workload: 'counter' }, endMs: 10_000 })
const judged = (record: DrillRecord): string | undefined =>
  measure(record).checks.find(({ name }) => name === 'counters add up')?.status

const three = [add('one', 1000, 1100), add('two', 2000, 2100), add('three', 3000, 3100)]

void test('a read may return the current total or a stale one', () => {
  for (const [total, latest] of [
    [3, 'three'],
    [2, 'two'],
    [1, 'one'],
    [0, null],
  ] as const)
    assert.equal(judged(recorded(...three, read(5000, total, latest))), 'pass', `${total}`)
})

void test('a total fails if it exceeds the increments sent or omits an earlier increment', () => {
  assert.equal(judged(recorded(...three, read(5000, 4, 'three'))), 'fail')
  assert.equal(judged(recorded(...three, read(2500, 3, 'two'))), 'fail')
  assert.equal(judged(recorded(...three, read(5000, 2, 'three'))), 'fail')
})

void test('an increment with an unknown outcome may be counted, but a rejected one may not', () => {
  const [one, two, last] = three as [ClientOperation, ClientOperation, ClientOperation]
  for (const total of [2, 3])
    assert.equal(judged(recorded(one, endedAs('unknown', two), last, read(5000, total, 'three'))), 'pass')
  assert.equal(judged(recorded(one, endedAs('failed', two), last, read(5000, 3, 'three'))), 'fail')
})

void test('a read may include either of two concurrent increments', () => {
  const both = [add('one', 1000, 1100), add('two', 1050, 1150)]
  assert.equal(judged(recorded(...both, read(5000, 1, 'one'))), 'pass')
  assert.equal(judged(recorded(...both, read(5000, 1, 'two'))), 'pass')
})

void test('increments lost through async commit or accepted data loss need not be counted', () => {
  const lost = recorded(add('one', 1000, 1100, 1), add('two', 2000, 2100, 2), read(5000, 1, 'two'))
  assert.equal(judged(lost), 'fail')
  assert.equal(judged(withSettings(lost, { commit: 'async' })), 'pass')
  const accepted = { atNs: '0', source: 'controller', site: 'b', kind: 'fenced', epoch: 2, reason: '' } as const
  assert.equal(judged({ ...lost, events: [{ ...accepted, detail: { way: 'loss-accepted' } }] }), 'pass')
})

void test('only the lower bound is checked if operations are missing', () => {
  const without = (seq: number, record: DrillRecord): DrillRecord => ({
    ...record,
    operations: record.operations.filter((each) => each.seq !== seq),
  })
  assert.equal(judged(without(1, recorded(...three, read(5000, 3, 'three')))), 'unknown')
  assert.equal(judged(without(1, recorded(...three, read(5000, 1, 'three')))), 'fail')
})
