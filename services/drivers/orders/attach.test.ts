// Outcome of a write that consists of an order and an attachment upload.
import assert from 'node:assert/strict'
import { hash, randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { attachmentBytes, contentDigest } from '#services/shared/reference/attachments.ts'
import type { AttemptOutcome } from '#util/attempt.ts'
import { withAttachment } from './attach.ts'
import { classifyWrite } from './classify.ts'

const id = randomUUID()
const answer = (status: number, body: object, sentNs = 2n): AttemptOutcome => ({
  sentNs,
  status,
  body: JSON.stringify(body),
  error: null,
})
const acked = answer(201, { id, region: 'a', epoch: 1 }, 1n)
const notAcked: Readonly<Record<string, AttemptOutcome>> = {
  refused: answer(409, {}),
  'not sent': { sentNs: null, status: null, body: null, error: 'connect ECONNREFUSED' },
  'not answered': { sentNs: 2n, status: null, body: null, error: 'no answer in time' },
}

void test('a write is acknowledged when both requests are; the upload carries its digest and the key of the order', async () => {
  const ending = await withAttachment('key', acked, async ({ method, path, headers, body }) => {
    assert.deepEqual([method, path, body?.length], ['PUT', `/orders/${id}/attachment`, attachmentBytes])
    const digest = contentDigest(hash('sha256', body ?? ''))
    assert.partialDeepStrictEqual(headers, { 'content-digest': digest, 'idempotency-key': 'key' })
    return answer(201, { id, region: 'a', epoch: 1 })
  })
  assert.deepEqual([classifyWrite(ending).outcome, ending.sentNs], ['ok', acked.sentNs])
})

for (const [label, ending] of Object.entries(notAcked)) {
  void test(`a write is unknown, not failed, if the order succeeded and the upload is ${label}`, async () => {
    const combined = await withAttachment('key', acked, async () => ending)
    assert.deepEqual([classifyWrite(combined).outcome, combined.sentNs], ['unknown', acked.sentNs])
    assert.match(combined.error ?? '', /^attachment upload: /)
  })

  void test(`an order that is ${label} gets no second request`, async () => {
    assert.equal(await withAttachment('key', ending, () => assert.fail('expected no second request')), ending)
  })
}
