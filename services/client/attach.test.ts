// A write of two requests: what the client may conclude of it.
import assert from 'node:assert/strict'
import { hash, randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { attachmentBytes, contentDigest } from '#protocol/attachments.ts'
import type { Ending } from '#runtime/attempt.ts'
import { withAttachment } from './attach.ts'
import { classifyWrite } from './workloads/classify.ts'

const id = randomUUID()
const answer = (status: number, body: object, sentNs = 2n): Ending => ({
  sentNs,
  status,
  body: JSON.stringify(body),
  error: null,
})
const acked = answer(201, { id, region: 'a', epoch: 1 }, 1n)
const notAcked: Readonly<Record<string, Ending>> = {
  refused: answer(409, {}),
  'not sent': { sentNs: null, status: null, body: null, error: 'connect ECONNREFUSED' },
  'not answered': { sentNs: 2n, status: null, body: null, error: 'no answer in time' },
}

void test('a write is acked when both are, and the attachment has its digest and the key of its order', async () => {
  const ending = await withAttachment('key', acked, async ({ method, path, headers, body }) => {
    assert.deepEqual([method, path, body?.length], ['PUT', `/orders/${id}/attachment`, attachmentBytes])
    const digest = contentDigest(hash('sha256', body ?? ''))
    assert.partialDeepStrictEqual(headers, { 'content-digest': digest, 'idempotency-key': 'key' })
    return answer(201, { id, region: 'a', epoch: 1 })
  })
  assert.deepEqual([classifyWrite(ending).outcome, ending.sentNs], ['ok', acked.sentNs])
})

for (const [how, ending] of Object.entries(notAcked)) {
  void test(`an acked order whose attachment is ${how} is unknown, never failed: the order is there`, async () => {
    const whole = await withAttachment('key', acked, async () => ending)
    assert.deepEqual([classifyWrite(whole).outcome, whole.sentNs], ['unknown', acked.sentNs])
    assert.match(whole.error ?? '', /^its attachment: /)
  })

  void test(`an order that is ${how} gets no second request`, async () => {
    assert.equal(await withAttachment('key', ending, () => assert.fail('expected no second request')), ending)
  })
}
