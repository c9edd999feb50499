// A momentary fault explains failovers only until its target has recovered.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ns, recordOf, regularOperations } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'

void test('a failover long after recovery from a crash is a false failover', () => {
  const record = recordOf(
    [
      [0, { hold: '10s' }],
      [10_000, { fault: { id: 'crash', kind: 'process-crash', target: 'app.a', process: 'node' } }],
      [10_500, { hold: '5m' }],
    ],
    regularOperations({ everyMs: 100, endMs: 310_000, out: [[200_000, 203_000]], epochs: [203_000] }),
  )
  const event = (atMs: number, kind: string, epoch: number) =>
    ({ atNs: ns(atMs), source: 'controller', site: 'b', kind, epoch, reason: kind }) as const
  const events = [event(200_300, 'suspect', 1), event(200_400, 'epoch-taken', 2)]
  const journal = (recoveredNs: string | null) =>
    measure({
      ...record,
      events,
      faults: record.faults.map((fault) => ({
        ...fault,
        momentary: true,
        recoveredNs,
        healBeganNs: ns(310_000),
        healedNs: ns(310_500),
      })),
    })
  const result = journal(ns(12_000))
  assert.equal(result.falseFailovers, 1)
  assert.deepEqual(
    result.incidents.map(({ cause }) => cause),
    ['fault', 'unexplained'],
  )
  assert.equal(result.verdict, 'fail')
  // If no recovery was observed, the fault can explain any later failover.
  assert.equal(journal(null).falseFailovers, 0)
})
