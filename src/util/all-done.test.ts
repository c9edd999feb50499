import assert from 'node:assert/strict'
import { test } from 'node:test'
import { settleAllOrThrow } from './all-done.ts'

void test('waits for all promises before throwing the first error', async () => {
  const late = Promise.withResolvers<void>()
  let isDone = false
  const all = settleAllOrThrow([Promise.reject(new Error('at once')), late.promise.then(() => (isDone = true))])
  setImmediate(late.resolve)
  await assert.rejects(all, /at once/)
  assert.ok(isDone)
  await settleAllOrThrow([Promise.resolve(), Promise.resolve()])
})
