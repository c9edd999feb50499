// The worked example of docs/explanation/rto-and-rpo.md.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goodRecord, t0Ms, write } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import type { ClientOperation } from './history/operations.ts'

/** Converts a time on the page, where t0 is 10.2 s, to the fixture's clock. */
const at = (pageMs: number): number => pageMs - 10_200 + t0Ms

function operation(sentMs: number): ClientOperation {
  const latencyMs = { 10_500: 3000, 11_500: 700, 12_000: 600 }[sentMs] ?? 100
  const acked = write(at(sentMs), at(sentMs + latencyMs), sentMs < 10_200 ? 1 : 2)
  if (sentMs !== 10_500 && sentMs !== 11_000) return acked
  return { ...acked, outcome: sentMs === 10_500 ? 'unknown' : 'failed', id: null, epoch: null, node: null }
}

void test('the worked example gives the documented RTO and RPO', () => {
  const sendTimes = Array.from({ length: 59 }, (_, index) => 5500 + 500 * index)
  const { finalReads } = goodRecord(sendTimes.filter((ms) => ms !== 9500 && ms !== 10_000).map(operation))
  const record = goodRecord(sendTimes.map(operation))
  // The page's fault takes effect at one instant.
  const faults = record.faults.map((fault) => ({ ...fault, lastNs: fault.firstNs }))
  const { rpo, rules } = measure({ ...record, faults, finalReads })
  const measured = Object.fromEntries(rules.map(({ id, reason }) => [id, reason]))
  assert.equal(measured['rto-first-write'], '0.8-2.0 s')
  assert.equal(measured['rto'], '1.8-2.3 s')
  assert.partialDeepStrictEqual(rpo['postgres'], { lostCount: 2, windowMs: 600 })
})
