// Compares the product's metrics with an independent implementation, on generated histories with planted anomalies.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareHistories } from './agreement.ts'
import { anomalyKinds } from './planted.ts'

/** `npm run -s check-histories` does the same with 10,000. */
const histories = 500
const minPerKind = 3

void test('the product and the checker agree on every history and detect every planted anomaly', () => {
  const { different, found, overlooked } = compareHistories(histories)
  assert.deepEqual(
    { different: different.slice(0, 5), ...overlooked },
    { different: [], byProduct: [], byChecker: [] },
    `${different.length} of ${histories} histories differ; node test/checker/check-histories.ts SEED shows one`,
  )
  for (const kind of anomalyKinds)
    assert.ok((found.get(kind)?.planted ?? 0) >= minPerKind, `${kind} was planted fewer than ${minPerKind} times`)
})
