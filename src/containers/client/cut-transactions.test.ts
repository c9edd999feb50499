import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cutTransactions } from './cut-transactions.ts'

/**
 * Models an app whose write advances by one step in each list, unless its connection is muted.
 * @param steps `B2` is the time after the second statement of the transaction B, and `-` any other
 * @param overtakes the number of times that the app's next statement arrives before the muting
 */
async function cut(steps: string, overtakes = 0) {
  const background = { address: 'app', port: 2, id: 'old', statement: '1' }
  const mutedAt: string[] = []
  let [writes, lists] = [0, 0]
  let remaining: string[] = []
  let isStopped = false
  let answer = Promise.withResolvers<void>()
  const result = await cutTransactions({
    async list() {
      lists += 1
      if (!isStopped) remaining.shift()
      const [name = '-', statement = ''] = remaining[0] ?? ''
      if (remaining.length === 0) answer.resolve()
      return name === '-' ? [background] : [background, { address: 'app', port: 1, id: name + writes, statement }]
    },
    write() {
      writes += 1
      remaining = ['-', ...steps.split(' ')]
      answer = Promise.withResolvers()
      return answer.promise
    },
    async mute() {
      mutedAt.push(remaining[0]!)
      isStopped = mutedAt.length > overtakes
    },
    elapsedMs: () => lists * 25,
  })
  return { ...result, mutedAt, writes }
}

void test('the longest transaction of a write is cut before its last statement', async () => {
  assert.partialDeepStrictEqual(await cut('- A1 - B1 B2 B2 B3 - C1'), { transactions: 1, mutedAt: ['B2'], writes: 2 })
})

void test('a transaction with one write is cut before its commit', async () => {
  assert.partialDeepStrictEqual(await cut('- A1 -'), { transactions: 1, mutedAt: ['A1'], mutedPorts: [1] })
})

void test('a transaction that commits despite the muting does not count, and another is cut', async () => {
  assert.partialDeepStrictEqual(await cut('A1 -', 1), { transactions: 1, mutedAt: ['A1', 'A1'], writes: 3 })
})

void test('an app without transactions gets one write', async () => {
  assert.deepEqual(await cut('- -'), { transactions: 0, mutedPorts: [], mutedAt: [], writes: 1 })
})
