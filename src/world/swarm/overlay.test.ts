import assert from 'node:assert/strict'
import { test } from 'node:test'
import { retryAttachment } from './overlay.ts'

const timedOut =
  'attaching to network failed, make sure your network options are correct and check manager logs: context deadline exceeded'

/** Returns a function that fails with each message in turn, and then succeeds. */
const failingWith =
  (...messages: string[]) =>
  async (): Promise<void> => {
    if (messages.length > 0) throw new Error(messages.shift())
  }

test('a start is repeated once, and only after an attachment has timed out', async () => {
  await retryAttachment(failingWith(timedOut))
  await retryAttachment(failingWith('Could not attach to network app: context deadline exceeded'))
  await assert.rejects(retryAttachment(failingWith(timedOut, timedOut)), /deadline exceeded/)
  await assert.rejects(retryAttachment(failingWith('no such image')), /no such image/)
})
