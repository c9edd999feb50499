// The scripts that promote a Postgres replica, and that save and load its data.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ReplicaServer } from '#databases/replication.ts'
import { testDumps } from '../../rigs/second-region-dumps.ts'
import { buildPostgresImage } from '../../rigs/second-region-postgres.ts'
import { docker } from '../../rigs/run-program.ts'
import { startReplicaPair } from '../../rigs/second-region-replicas.ts'
import { eventually } from '../../rigs/rig.ts'

const image = await buildPostgresImage()

const sql = ({ run }: ReplicaServer, text: string) => run(['psql', '-U', 'user', '-Atc', text, 'app'])
const countRows = async (server: ReplicaServer) => Number(await sql(server, 'SELECT count(*) FROM notes'))

async function startPair() {
  // A dump quotes the name "user", and a shell must not expand the password.
  const password = `it's "$1"`
  const environment = { POSTGRES_USER: 'user', POSTGRES_PASSWORD: password, POSTGRES_DB: 'app' }
  const pair = await startReplicaPair(`postgres://user:${encodeURIComponent(password)}@db/app`, { image, environment })
  await sql(pair.a, 'CREATE TABLE notes (body text)')
  return pair
}

test('a Postgres replica replays all its WAL at the promotion, and stays the primary after a crash', async () => {
  await using pair = await startPair()
  const { a, b, replication } = pair
  await assert.rejects(pair.promote(a), /recovery is not in progress/)
  await pair.follow(b, a)
  await sql(b, 'SELECT pg_wal_replay_pause()')
  await eventually('the pause', async () => (await sql(b, 'SELECT pg_get_wal_replay_pause_state()')) === 'paused')
  await sql(a, 'INSERT INTO notes SELECT generate_series(1, 1000)')
  const hasReceived = `SELECT pg_last_wal_receive_lsn() >= '${await replication.mark(a)}'`
  await eventually('the WAL', async () => (await sql(b, hasReceived)) === 't')
  await docker('pause', a.host)
  assert.equal(await countRows(b), 0)

  await pair.promote(b)
  assert.equal(await countRows(b), 1000)
  await pair.crash(b)
  await sql(b, "INSERT INTO notes VALUES ('')")
  await docker('kill', a.host)
})

test('a dump of Postgres is loaded into a new server, also after a failback', async () => {
  await using pair = await startPair()
  // The script removes such a statement, but must keep the row.
  await sql(pair.a, `INSERT INTO notes VALUES ('CREATE ROLE "user";')`)
  await testDumps(pair, countRows)
})
