// Inconsistent records are rejected with a one-line error that names the field.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goodRecord } from '#test/fixtures/histories.ts'
import { finalReadsText, parseRecord, recordText } from './record-files.ts'

const record = goodRecord()
const lines = { operations: [], events: [], samples: [] }

interface FinalReadsJson {
  readonly postgres: { ids: string[]; keys: string[] }
  readonly kafka: Record<'b', { orderIds: string[]; eventIds: string[] }>
  readonly redis: Record<'b', { applied: { count: number; distinct: number } | null }>
}

function changed(change: (reads: FinalReadsJson) => void): () => unknown {
  const reads = JSON.parse(finalReadsText(record.finalReads)) as FinalReadsJson
  change(reads)
  return () => parseRecord(recordText(record), JSON.stringify(reads), lines)
}

void test('serialized final reads can be parsed again', () => {
  assert.doesNotThrow(changed(() => {}))
})

for (const [label, change, expected] of [
  ['a missing key', (reads) => reads.postgres.keys.pop(), /postgres: expected as many keys as orders/],
  [
    'orders without events',
    (reads) => (reads.kafka.b.eventIds = []),
    /kafka\.b: expected at least one event per order/,
  ],
  ['no events at all', (reads) => Reflect.deleteProperty(reads.kafka.b, 'eventIds'), /kafka\.b\.eventIds: /],
  ['no count of events', (reads) => Reflect.deleteProperty(reads.redis.b, 'applied'), /redis\.b\.applied: /],
  ['a negative count', (reads) => (reads.redis.b.applied = { count: -5, distinct: 0 }), /redis\.b\.applied\.count: /],
  [
    'more distinct events than total events',
    (reads) => (reads.redis.b.applied = { count: 5, distinct: 6 }),
    /redis\.b\.applied: expected the distinct event count not to exceed the total/,
  ],
] as const satisfies readonly (readonly [string, (reads: FinalReadsJson) => unknown, RegExp])[])
  void test(`final reads with ${label} are rejected with the field path`, () => {
    assert.throws(changed(change), (error: Error) => {
      assert.match(error.message, /^final-reads\.json is invalid \(/)
      assert.match(error.message, expected)
      return true
    })
  })

void test('an error at the root of the record has no field path', () => {
  assert.throws(
    () => parseRecord('[]', finalReadsText(record.finalReads), lines),
    /^Error: record\.json is invalid \(Invalid input/,
  )
})
