// A database from a folder outside the core. The long suite has the drill that it passes.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { addMemcached } from '#test/rigs/database-plugin.ts'

const memcached = addMemcached()
after(() => memcached[Symbol.asyncDispose]())

void test('a killed memcached loses its acknowledged writes, which its log pattern explains', async () => {
  const { verdict, rpo, ackedWrites, incidents } = await memcached.drill('kill')
  assert.equal(verdict, 'fail')
  const lostCount = rpo['database']?.lostCount ?? 0
  assert.ok(lostCount > 0 && lostCount < ackedWrites, `lost ${lostCount}, but the writes after the restart remain`)
  const causes = incidents.flatMap(({ diagnosis }) => diagnosis?.causes ?? [])
  assert.match(causes.map(({ summary }) => summary).join('\n'), /keeps its data only in memory/)
})

void test('a database without the precautions for real systems is refused there', async () => {
  const { exitCode, stderr } = await memcached.firedrill('watch', 'memcached://127.0.0.1:1', '--dry-run')
  assert.equal(exitCode, 3)
  assert.match(stderr, /memcached driver does not support real environments/)
})
