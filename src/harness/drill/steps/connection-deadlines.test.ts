import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AppConnections } from '#schema/database-failover.ts'
import { ConnectionDeadlines } from './connection-deadlines.ts'

const none = { open: 10, used: 1, hung: 0, active: 0, idle: 0, connecting: 0 }

function firstMissedSecond(countAt: (second: number) => Partial<AppConnections>): number | undefined {
  const deadlines = new ConnectionDeadlines(10_000)
  const seconds = Array.from({ length: 30 }, (_, second) => second)
  return seconds.find((second) => deadlines.isMissed({ ...none, ...countAt(second) }, 1000 * second))
}

for (const [behavior, countAt, expected] of [
  ['hangs from the start', () => ({ hung: 1 }), 16],
  ['is being validated at the limit', (second: number) => ({ hung: Number(second > 13 && second < 18) }), undefined],
  ['begins to hang late', (second: number) => ({ hung: Number(second > 8) }), 24],
  ['times out 10 s after the TTL', (second: number) => ({ connecting: Number(second < 15) }), undefined],
  ['keeps connecting', () => ({ connecting: 1 }), 16],
  ['stays idle', () => ({ idle: 1 }), undefined],
] as const)
  void test(`the deadline of a connection that ${behavior}`, () => assert.equal(firstMissedSecond(countAt), expected))
