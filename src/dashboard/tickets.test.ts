import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Tickets } from './tickets.ts'

void test('only an issued, unused and unexpired ticket is valid', () => {
  let nowMs = 0
  const tickets = new Tickets(() => nowMs)
  const [first, second] = [tickets.issue(), tickets.issue()]
  assert.notEqual(first, second)
  assert.equal(tickets.redeem(first), true)
  assert.equal(tickets.redeem(first), false)
  for (const other of ['', 'made-up', second.slice(1)]) assert.equal(tickets.redeem(other), false)
  nowMs = 30_000
  assert.equal(tickets.redeem(second), false)
})
