import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sampleSurvivors } from '#run/final-state/earlier-writes.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { renderTerminalSummary } from '#report/terminal/summary.ts'
import { measure } from '#test/fixtures/measure.ts'
import { good, lossy, withReads } from '#test/rules/records.ts'

const summaryOf = (record: DrillRecord): string =>
  renderTerminalSummary(measure(record), { report: '' }).replaceAll(/\s+/g, ' ')
const withBadRows = (duplicated: string[], altered: string[] = []): DrillRecord =>
  withReads(good, { badRows: { duplicated, altered, unexpected: [] } })
const keyAt = (seconds: number): string => good.operations[seconds * 10]!.key

test('a duplicate suggests a lost reply only if its write met the outage', () => {
  assert.match(summaryOf(withBadRows([keyAt(10)])), /Why .* for 1 write that .* once, which suggests a retry/)
  assert.match(summaryOf(withBadRows([keyAt(40)])), /Why .* for 1 write that the service received once\./)
})

test('a wrong value is related to the incident', () => {
  assert.match(summaryOf(withBadRows([], [keyAt(5)])), /Why Another value .* 4\.99 s before the incident/)
})

test('reused IDs are explained by the loss of their first writes', () => {
  const operations = lossy.operations.map((write) => ({ ...write, id: `${write.seq - (write.seq < 120 ? 0 : 30)}` }))
  assert.match(summaryOf({ ...lossy, operations }), /Why Clients received 10 IDs .* db2 lacked those writes/)
})

test('the next case does not look up the writes that this one corrupted', () => {
  const [kept, ...others] = good.finalReads.primary!.keys
  const survivors = sampleSurvivors(withBadRows(others.slice(0, 200), others.slice(200)))
  assert.deepEqual(
    survivors.map(({ key }) => key),
    [kept],
  )
})
