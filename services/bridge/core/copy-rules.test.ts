import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bridgeHeaders, eventHeaders } from '#services/shared/bridge.ts'
import { a } from '#test/fixtures/layouts.ts'
import { resumePosition, isBackfillComplete, isHistory, classifyRecord } from './copy-rules.ts'

const headers = (origin: string, epoch: number) => ({
  [eventHeaders.origin]: origin,
  [eventHeaders.epoch]: String(epoch),
})
const broughtBack = { ...headers('a', 1), [bridgeHeaders.topicId]: 't' }
const live = { epoch: 1, isHistory: false, isHeld: false }
const history = { epoch: 2, isHistory: true, isHeld: false }

test('outside a backfill, only records produced in the source region are copied', () => {
  assert.equal(classifyRecord(headers('a', 1), a, live), 'copy')
  assert.equal(classifyRecord(headers('b', 9), a, live), 'foreign')
  assert.equal(classifyRecord(broughtBack, a, live), 'foreign')
  assert.equal(classifyRecord({}, a, live), 'foreign')
})

test('records from a stale epoch are refused, except during a backfill', () => {
  assert.equal(classifyRecord(headers('a', 1), a, { ...live, epoch: 2 }), 'refused')
  assert.equal(classifyRecord(headers('a', 1), a, history), 'copy')
  assert.equal(classifyRecord(headers('a', 3), a, { ...live, epoch: 2 }), 'copy')
})

test('a backfill copies each record once, regardless of its origin', () => {
  assert.equal(classifyRecord(headers('c', 1), a, history), 'copy')
  assert.equal(classifyRecord(broughtBack, a, history), 'copy')
  assert.equal(classifyRecord(headers('c', 1), a, { ...history, isHeld: true }), 'held')
  assert.equal(classifyRecord({}, a, history), 'foreign')
})

const log = [
  { first: 0, end: 10 },
  { first: 2, end: 20 },
]
const checkpoint = { source: a, topicId: 't1', offsets: [3, 4], epoch: 7, historyTo: null }

test('a checkpoint is valid only for its topic ID', () => {
  assert.equal(resumePosition(checkpoint, a, { id: 't1', log }), checkpoint)
  const fromStart = { source: 'a', topicId: 't2', offsets: [0, 2], epoch: 7, historyTo: null }
  assert.deepEqual(resumePosition(checkpoint, a, { id: 't2', log }), fromStart)
})

test('a Kafka without a checkpoint is backfilled to the current end of the source, even if the source is recreated', () => {
  const initialPosition = resumePosition(null, a, { id: 't1', log })
  assert.deepEqual(initialPosition, { source: 'a', topicId: 't1', offsets: [0, 2], epoch: 0, historyTo: [10, 20] })
  assert.deepEqual([isHistory(initialPosition, 0, 9), isHistory(initialPosition, 0, 10)], [true, false])
  assert.equal(isBackfillComplete({ ...initialPosition, offsets: [10, 19] }), false)
  assert.equal(isBackfillComplete({ ...initialPosition, offsets: [12, 20] }), true)
  const longer = [{ first: 0, end: 30 }]
  assert.deepEqual(resumePosition(initialPosition, a, { id: 't2', log: longer }).historyTo, [30])
})

test('a log that ends before the checkpoint is backfilled from the start', () => {
  const beyond = { ...checkpoint, offsets: [11, 4] }
  assert.deepEqual(resumePosition(beyond, a, { id: 't1', log }), { ...beyond, offsets: [0, 4], historyTo: [10, 20] })
})

test('a record with an impossible epoch is refused, so it cannot raise the fence', () => {
  for (const epoch of [Number.MAX_SAFE_INTEGER, Number.POSITIVE_INFINITY, 2.5])
    for (const known of [live, history]) assert.equal(classifyRecord(headers('a', epoch), a, known), 'refused')
})
