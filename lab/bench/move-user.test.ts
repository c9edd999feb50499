// How `bench move-user` could lie: by a lost or doubled order that it does not count, or by a move that met no request.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { judgeMoves, type Seen } from './move-user.ts'

const seen: Seen = { tookMs: [90, 400], failures: [], redirects: 1, acked: ['one', 'two'] }
const verdictOf = (own: Partial<Seen>, ...held: string[][]): string =>
  judgeMoves({ ...seen, ...own }, [{ orders: 1, heldMs: 300 }], held).verdict

void test('a move passes only if every order is at home alone, and no request failed', () => {
  assert.equal(verdictOf({}, ['one', 'two'], []), 'pass')
  assert.equal(verdictOf({}, ['one'], []), 'fail')
  assert.equal(verdictOf({}, ['one', 'two', 'two again'], []), 'fail')
  assert.equal(verdictOf({}, ['one', 'two'], ['one']), 'fail')
  assert.equal(verdictOf({ failures: ['POST 503'] }, ['one', 'two'], []), 'fail')
})

void test('a move that met no request is unknown', () => {
  assert.equal(verdictOf({ redirects: 0 }, ['one', 'two'], []), 'unknown')
})
