// `npm run bench -- move-user` must not pass if an order is lost or duplicated, or if no request was redirected.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { evaluateMoves, type UserActivity } from './move-user.ts'

const activity: UserActivity = { tookMs: [90, 400], failures: [], redirects: 1, acked: ['one', 'two'] }
const verdictOf = (own: Partial<UserActivity>, ...held: string[][]): string =>
  evaluateMoves({ ...activity, ...own }, [{ orders: 1, heldMs: 300 }], held).verdict

void test('a move passes only if every order exists once, in the home data set, and no request failed', () => {
  assert.equal(verdictOf({}, ['one', 'two'], []), 'pass')
  assert.equal(verdictOf({}, ['one'], []), 'fail')
  assert.equal(verdictOf({}, ['one', 'two', 'two again'], []), 'fail')
  assert.equal(verdictOf({}, ['one', 'two'], ['one']), 'fail')
  assert.equal(verdictOf({ failures: ['POST 503'] }, ['one', 'two'], []), 'fail')
})

void test('the verdict is unknown if no request was redirected', () => {
  assert.equal(verdictOf({ redirects: 0 }, ['one', 'two'], []), 'unknown')
})
