// A database from a folder outside the core. The quick suite has the drill that it fails.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { addMemcached } from '#test/rigs/database-plugin.ts'

void test('a paused memcached has an outage, and loses nothing', async () => {
  await using memcached = addMemcached()
  const journal = await memcached.drill('pause')
  assertPassed(journal)
  assert.equal(journal.rpo['database']?.lostCount, 0)
  assert.ok((journal.rto.firstWriteMs ?? 0) >= 2000, 'the outage lasts as long as the pause')
})
