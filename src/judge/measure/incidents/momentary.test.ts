// A momentary fault explains outages only until its target has recovered.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ns, recordOf, regularOperations } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'

void test('an outage long after recovery from a crash is unexplained', () => {
  const record = recordOf(
    [
      [0, { hold: '10s' }],
      [10_000, { fault: { id: 'crash', kind: 'process-crash', target: 'app.a', process: 'node' } }],
      [10_500, { hold: '5m' }],
    ],
    regularOperations({ everyMs: 100, endMs: 310_000, out: [[200_000, 203_000]], epochs: [203_000] }),
  )
  const recovered = { momentary: true, availableNs: ns(12_000), healBeganNs: ns(310_000), healedNs: ns(310_500) }
  const { incidents } = measure({ ...record, faults: record.faults.map((fault) => ({ ...fault, ...recovered })) })
  assert.deepEqual(
    incidents.map(({ cause }) => cause),
    ['fault', 'unexplained'],
  )
})
