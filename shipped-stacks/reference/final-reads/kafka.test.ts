import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventHeaders } from '#services/shared/bridge.ts'
import { a } from '#test/fixtures/layouts.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import { EventTable } from './event-table.ts'
import { KafkaReader } from './kafka.ts'
import { LazySession } from './lazy-session.ts'

void test('an attachment event is recorded but does not count as the event of its order', async (context) => {
  const records = [
    { key: 'whole', headers: { [eventHeaders.id]: 'placed' } },
    { key: 'half', headers: { [eventHeaders.id]: 'added', [eventHeaders.type]: 'attachment-added' } },
  ].map(({ key, headers }, offset) => ({ key, headers, offset, value: null }))
  const session = {
    topic: async () => ({ id: 'topic', partitions: 1 }),
    offsets: async () => ({ first: 0, end: 2 }),
    fetch: async () => [{ partition: 0, records, nextOffset: 2, endOffset: 2 }],
  }
  context.mock.method(LazySession.prototype, 'use', (work: (opened: object) => Promise<void>) => work({ session }))
  const view = {} as DataSetView
  const reader = new KafkaReader(view, a, { topicId: '', offsets: new Map() }, new EventTable([a]))
  await reader.readToEnd()
  assert.deepEqual([[...reader.writeIds], reader.eventIds], [['whole'], ['placed', 'added']])
})
