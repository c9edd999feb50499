import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decideAcknowledgement } from './acknowledge.ts'
import type { AppWriteResult } from './gate-commands.ts'

const committed: AppWriteResult = { kind: 'committed', status: 201, reply: { id: 'x', region: 'a', epoch: 3 } }

test('a quorum commit is acknowledged with or without a permit', () => {
  for (const epoch of [null, 2, 3]) assert.equal(decideAcknowledgement(committed, 'quorum', epoch).outcome, 'ok')
  assert.equal(decideAcknowledgement({ ...committed, status: 200 }, 'quorum', null).status, 200)
})

test('an async commit is acknowledged only with a permit for the same epoch', () => {
  assert.equal(decideAcknowledgement(committed, 'async', 3).outcome, 'ok')
  for (const epoch of [null, 2, 4]) assert.equal(decideAcknowledgement(committed, 'async', epoch).outcome, 'unknown')
})

test('a write that the app rejects is failed, and a write without a response is unknown', () => {
  const outcome = (served: AppWriteResult) => decideAcknowledgement(served, 'quorum', 3)
  const notDone = outcome({ kind: 'not-done', reason: 'r' })
  assert.deepEqual([notDone.outcome, notDone.status], ['failed', 503])
  const refused = outcome({ kind: 'refused', status: 409, error: 'key-reused', reason: 'r' })
  assert.deepEqual([refused.outcome, refused.status], ['failed', 409])
  const unanswered = outcome({ kind: 'unanswered', reason: 'r' })
  assert.deepEqual([unanswered.outcome, unanswered.status], ['unknown', 504])
})
