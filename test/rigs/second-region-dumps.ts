// The test of the scripts that save and load a database, for each product that has dumps.
import assert from 'node:assert/strict'
import type { ReplicaServer } from '#databases/replication.ts'
import { loginTo, runCommand, runScript, type startReplicaPair } from './second-region-replicas.ts'

/** @param countRows counts the rows of a table that `a` has */
export async function testDumps(
  pair: Awaited<ReturnType<typeof startReplicaPair>>,
  countRows: (server: ReplicaServer) => Promise<number>,
): Promise<void> {
  const { a, b, replication } = pair
  const dumps = replication.dumps!
  const rows = await countRows(a)
  const load = (server: ReplicaServer, file: string) => runCommand(server, dumps.restoration(loginTo(server), file))

  await pair.start(b)
  await runScript(b, dumps.script(loginTo(a), '/tmp/dump.sql'))
  await pair.startEmpty(b)
  await load(b, '/tmp/dump.sql')
  assert.equal(await countRows(b), rows)

  await runScript(a, dumps.script(loginTo(b), '/tmp/dump.sql'))
  await runScript(a, "{ cat /tmp/dump.sql; echo 'SELECT no_such_column;'; } >/tmp/wrong.sql")
  await assert.rejects(load(a, '/tmp/wrong.sql'), /no_such_column/)
  await runScript(a, 'head -n 20 /tmp/dump.sql >/tmp/short.sql')
  await assert.rejects(load(a, '/tmp/short.sql'), /dump is incomplete/)
  await load(a, '/tmp/dump.sql')

  await runScript(a, replication.salvage(loginTo(a), '/tmp/saved.sql'))
  await pair.startEmpty(a)
  await load(a, '/tmp/saved.sql')
  assert.equal(await countRows(a), rows)
}
