import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { KafkaSession } from '#services/shared/clients/kafka.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { eagerSource } from './eager-source.ts'

/** Has one record at every offset below 10. */
function fakeSession() {
  const calls: (number | 'close')[] = []
  const session: Pick<KafkaSession, 'fetch' | 'close'> = {
    close: () => void calls.push('close'),
    fetch: async (_topic, from) => {
      assert.deepEqual([...from.keys()], [0])
      const offset = from.get(0)!
      calls.push(offset)
      if (offset >= 10) throw new Error('out of range')
      return [{ partition: 0, records: [], nextOffset: offset + 1, endOffset: 10 }]
    },
  }
  return { calls, session: session as KafkaSession }
}

void test('dials again while earlier attempts hang or fail, and closes a late connection', async (t) => {
  mockTimers(t.mock, { apis: ['setInterval'] })
  const attempts: PromiseWithResolvers<KafkaSession>[] = []
  const opening = eagerSource(() => attempts[attempts.push(Promise.withResolvers()) - 1]!.promise, [0])('kafka:9092')
  t.mock.timers.tick(300)
  const [first, late] = [fakeSession(), fakeSession()]
  attempts[1]!.reject(new Error('refused'))
  attempts[2]!.resolve(first.session)
  await opening
  attempts[0]!.resolve(late.session)
  t.mock.timers.tick(1000)
  await setImmediate()
  assert.deepEqual([attempts.length, first.calls, late.calls], [3, [], ['close']])
})

void test('reads ahead, and uses the result only for the same offsets', async () => {
  const { session, calls } = fakeSession()
  const eager = await eagerSource(async () => session, [0])('kafka:9092')
  const next = async (offset: number) =>
    (await eager.fetch('topic', new Map([offset, 0].entries()), 5000))[0]?.nextOffset
  assert.deepEqual([await next(0), await next(1), await next(9)], [1, 2, 10])
  assert.deepEqual(calls, [0, 1, 2, 9, 10])
  await assert.rejects(next(10), /out of range/)
})
