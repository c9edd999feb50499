// Tests waiting for the walreceiver to exit, with scripted Postgres responses.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Session } from '#services/shared/clients/postgres.ts'
import { awaitNoReceiver } from './cut.ts'

/** A session that returns the given rows in order, and throws any entry that is an Error. */
function sessionOf(answers: readonly (Error | Readonly<Record<string, unknown>>)[]): Session {
  const left = [...answers]
  const query = async () => {
    const answer = left.shift()
    if (answer instanceof Error) throw answer
    return { rows: [answer] }
  }
  return { query } as unknown as Session
}

const bare = { standby: true, replay: '0/1000000', startup: 7, waits: null, receiver: null }
const conflict = Object.assign(new Error('canceling statement due to conflict with recovery'), { code: '40001' })

void test('a query cancelled by a recovery conflict is retried', async () => {
  await awaitNoReceiver(sessionOf([conflict, conflict, bare]), 1000)
})

void test('other query errors are thrown', async () => {
  await assert.rejects(awaitNoReceiver(sessionOf([new Error('terminating connection'), bare]), 1000), /terminating/)
})
