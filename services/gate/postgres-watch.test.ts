import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Session } from '#services/shared/clients/postgres.ts'
import { PostgresWatch } from './postgres-watch.ts'

test('the drain lock is acquired and released on the same session, even if that session is still connecting', async () => {
  const queries: string[] = []
  let holders = 0
  const watch = new PostgresWatch(async (duty) => {
    const name = duty === 'holder' ? `${duty} ${(holders += 1)}` : duty
    // Delay the first connection, so that a duplicate would complete before it.
    if (name === 'holder 1') await new Promise((resolve) => setTimeout(resolve, 20))
    const query = async (text: string) => {
      if (duty === 'holder') queries.push(`${name}: ${text}`)
      return { rows: [{ standby: false, busy: 0, committing: 0, lsn: '0/1' }], unconfirmed: false }
    }
    return { isOpen: true, query, close: () => undefined } as unknown as Session
  })
  await watch.pollPostgres()
  assert.equal(await watch.settle(performance.now() + 1000), '0/1')
  await new Promise((resolve) => setTimeout(resolve, 40))
  await watch.reopen()
  assert.deepEqual(queries, ['holder 1: SELECT firedrill.hold_writes()', 'holder 1: SELECT firedrill.release_writes()'])
})
