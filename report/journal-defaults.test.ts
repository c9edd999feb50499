import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#measure/measure.ts'
import { journal } from '#protocol/journal.ts'
import { goodRecord } from '#test/fixtures/histories.ts'

void test('a journal without attachment fields is parsed with attachments disabled', () => {
  const complete = journal.parse(measure(goodRecord()))
  const partial = structuredClone(complete)
  assert.ok(partial.incidents.length > 0)
  for (const part of [partial.lost, ...partial.incidents.map(({ rpo }) => rpo)]) Reflect.deleteProperty(part, 'objects')
  Reflect.deleteProperty(partial.topology, 'attachments')
  assert.deepEqual(journal.parse(partial), complete)
})
