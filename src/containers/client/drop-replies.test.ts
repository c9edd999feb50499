import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DropRequest } from '#schema/faults/database-failover.ts'
import { dropReplies } from './drop-replies.ts'

/**
 * Models a client that commits on its first working connection. Each list takes 50 ms.
 * @returns the result, and the numbers of the commits that lost their reply
 */
async function drop(request: Partial<DropRequest>, poolSizeAt: (ms: number) => number, commitsFromMs = 0) {
  const lost: number[] = []
  let nowMs = 0
  let commit = 1
  const gate = {
    async list() {
      nowMs += 50
      const commitsOn = (port: number) => (port === lost.length && nowMs > commitsFromMs ? 1 : 0)
      return Array.from({ length: poolSizeAt(nowMs) }, (_, port) => ({
        address: 'app',
        port,
        commits: commitsOn(port),
        endsTransaction: true,
      }))
    },
    pass: async () => (commit += 1),
  }
  const mute = async () => void lost.push(commit)
  return {
    lost,
    ...(await dropReplies(gate, mute, { keepsIdle: false, keepsWorker: false, firstSkip: 0, ...request }, () => nowMs)),
  }
}

void test('a client loses the replies to the first, second and third commit of a request', async () => {
  assert.partialDeepStrictEqual(await drop({}, () => 10), { commits: 3, lost: [1, 3, 6], mutedPorts: [0, 1, 2] })
  assert.partialDeepStrictEqual(await drop({ firstSkip: 2 }, () => 1), { commits: 1, lost: [3] })
})

void test('before a reset, a pool keeps two connections for each one that it loses', async () => {
  assert.partialDeepStrictEqual(await drop({ keepsIdle: true }, () => 2), { commits: 0 })
  assert.equal((await drop({ keepsIdle: true }, () => 8)).commits, 2)
  const growing = await drop({ keepsIdle: true }, (ms) => (ms > 200 ? 3 : 1))
  assert.partialDeepStrictEqual(growing, { commits: 1, lost: [1] })
})

void test('an app without a pool keeps one worker for a transaction', async () => {
  assert.equal((await drop({ keepsWorker: true }, () => 3)).commits, 2)
})

void test('the wait for a commit is limited, and is not part of the outage', async () => {
  assert.partialDeepStrictEqual(await drop({}, () => 1, 1000), { commits: 1, quietMs: 950 })
  assert.partialDeepStrictEqual(await drop({}, () => 1, Infinity), { commits: 0, quietMs: 1450 })
})
