import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { measure } from '#test/fixtures/measure.ts'
import { good, lossy } from '#test/fixtures/rules/records.ts'
import { proofFacts } from './proof.ts'

function limitsOfApp(journal: Journal): string {
  return proofFacts({ ...journal, stack: { ...journal.stack, writeHosts: ['app'] } }).at(-1)!.text
}

test('a PASS with lost writes says if it could not see their IDs', () => {
  assert.match(limitsOfApp(measure(lossy)), /reuse the IDs of lost ones was not tested/)
  assert.doesNotMatch(limitsOfApp(measure(good)), /IDs/)
  const withIds = measure(lossy)
  Object.assign(resultOf(withIds, 'one-id-per-write'), { status: 'pass' })
  assert.doesNotMatch(limitsOfApp(withIds), /IDs/)
})
