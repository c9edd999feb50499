import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#measure/measure.ts'
import { journal } from '#protocol/journal.ts'
import { goodRecord } from '#test/fixtures/histories.ts'

void test('a journal from before attachments is read as one of a world without them', () => {
  const now = journal.parse(measure(goodRecord()))
  const older = structuredClone(now)
  assert.ok(older.incidents.length > 0)
  for (const part of [older.lost, ...older.incidents.map(({ rpo }) => rpo)]) Reflect.deleteProperty(part, 'objects')
  Reflect.deleteProperty(older.topology, 'attachments')
  assert.deepEqual(journal.parse(older), now)
})
