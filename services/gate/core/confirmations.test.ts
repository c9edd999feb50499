import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { Confirmations } from './confirmations.ts'

const createTracker = (longest = 100) => new Confirmations({ origin: a, topicId: 't1', others: [b, c], longest })
const positions = (region: Region, offsets: number[], topicId = 't1') => ({
  region,
  epoch: 1,
  sources: [{ source: a, topicId, offsets, historyTo: null }],
  copied: 0,
  refused: 0,
})

test('an event is done when every other region is past it, in each partition', () => {
  const confirmations = createTracker()
  confirmations.sent(
    ['1', '2'],
    new Map([
      [0, 4],
      [2, 7],
    ]),
    1000,
  )
  assert.equal(confirmations.oldestAtMs, 1000)
  confirmations.received(positions(b, [5, 0, 8]))
  assert.deepEqual(confirmations.takeDone(), [], 'c has not reported')
  confirmations.received(positions(c, [5, 0, 7]))
  assert.deepEqual(confirmations.takeDone(), [], 'c has not copied the last one')
  assert.deepEqual(confirmations.seqs, ['1', '2'])
  confirmations.received(positions(c, [5, 0, 8]))
  assert.deepEqual(confirmations.takeDone(), ['1', '2'])
  assert.equal(confirmations.unconfirmed, 0)
  assert.deepEqual(confirmations.seqs, [])
  assert.equal(confirmations.oldestAtMs, null)
})

test('offsets for another topic ID are ignored and invalidate earlier ones', () => {
  const confirmations = createTracker()
  confirmations.sent(['1'], new Map([[0, 4]]), 0)
  confirmations.received(positions(b, [5, 5, 5]))
  confirmations.received(positions(c, [50, 50, 50], 't0'))
  assert.deepEqual(confirmations.takeDone(), [])
  confirmations.received(positions(c, [5, 5, 5]))
  confirmations.received(positions(c, [50, 50, 50], 't2'))
  assert.deepEqual(confirmations.takeDone(), [])
})

test('an overflow requests a rescan of the outbox once the tracked events are confirmed', () => {
  const confirmations = createTracker(1)
  confirmations.sent(['1'], new Map([[0, 0]]), 0)
  confirmations.sent(['2'], new Map([[0, 1]]), 0)
  assert.equal(confirmations.mustStartOver, false)
  for (const region of [b, c]) confirmations.received(positions(region, [9, 9, 9]))
  assert.deepEqual(confirmations.takeDone(), ['1'])
  assert.equal(confirmations.mustStartOver, true)
})
