import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Interrupted, retryUntilSuccess } from './wait.ts'

const never = new AbortController().signal

void test('retries a request until it succeeds', async () => {
  const answers = ['not ready', 'not ready', null]
  const notes: string[] = []
  const attempt = (): Promise<string> => {
    const errorMessage = answers.shift()
    return errorMessage == null ? Promise.resolve('read') : Promise.reject(new Error(errorMessage))
  }
  assert.equal(await retryUntilSuccess(attempt, 10_000, { signal: never, note: (text) => notes.push(text) }), 'read')
  assert.deepEqual(notes, ['not ready', 'not ready'])
})

void test('throws the last error at the deadline, and Interrupted on abort', async () => {
  const attempt = (): Promise<string> => Promise.reject(new Error('does not lead orders yet'))
  await assert.rejects(retryUntilSuccess(attempt, 0, { signal: never }), /does not lead orders yet/)
  await assert.rejects(retryUntilSuccess(attempt, 10_000, { signal: AbortSignal.abort() }), Interrupted)
})
