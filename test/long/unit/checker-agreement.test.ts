// Compares the product's metrics with an independent implementation, on generated histories with planted anomalies.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareHistories, families } from '#test/checker/agreement.ts'

/** `npm run -s check-histories` does the same with 10,000. */
const sampleSizes = { epochs: 500, plain: 550 }
const minPerKind = 3

for (const family of families)
  void test(`${family.name}: the product and the checker agree and detect every planted anomaly`, () => {
    const histories = sampleSizes[family.name]
    const { different, found, overlooked } = compareHistories(family, histories)
    assert.deepEqual(
      { different: different.slice(0, 5), ...overlooked },
      { different: [], byProduct: [], byChecker: [] },
      `${different.length} of ${histories} histories differ; node test/checker/check-histories.ts ${family.name} SEED shows one`,
    )
    for (const kind of family.kinds)
      assert.ok((found.get(kind)?.planted ?? 0) >= minPerKind, `${kind} was planted fewer than ${minPerKind} times`)
  })
