// Many images fill each new server with their own databases, roles and tables. A dump must load there too.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ReplicaServer } from '#databases/replication.ts'
import { buildMariadbImage } from '../rigs/mysql-server.ts'
import { sql, startMysqlPair } from '../rigs/second-region-mysql.ts'
import { buildPostgresImage } from '../rigs/second-region-postgres.ts'
import { loginTo, runCommand, runScript, startReplicaPair } from '../rigs/second-region-replicas.ts'

async function restore({ a, b, replication }: Awaited<ReturnType<typeof startReplicaPair>>): Promise<void> {
  const dumps = replication.dumps!
  await dumps.checkRights(a)
  await runScript(b, dumps.script(loginTo(a), '/tmp/dump.sql'))
  await runCommand(b, dumps.restoration(loginTo(b), '/tmp/dump.sql'))
}

const withUser = (server: ReplicaServer, user: string): ReplicaServer => ({ ...server, url: { ...server.url, user } })

const psql = ({ run }: ReplicaServer, database: string, ...statements: readonly string[]) =>
  run(['psql', '-qAtU', 'first', '-v', 'ON_ERROR_STOP=1', ...statements.flatMap((text) => ['-c', text]), database])

test('a dump of Postgres replaces the templates, roles, extensions and tables of a new server', async () => {
  const environment = { POSTGRES_USER: 'first', POSTGRES_PASSWORD: 'secret', POSTGRES_DB: 'app' }
  const service = { image: await buildPostgresImage(), environment }
  await using pair = await startReplicaPair('postgres://first:secret@db/app', service)
  await pair.start(pair.b)
  for (const server of [pair.a, pair.b])
    await psql(
      server,
      'postgres',
      "CREATE ROLE admin SUPERUSER LOGIN PASSWORD 'secret'",
      'CREATE ROLE "Web user" LOGIN',
      'CREATE DATABASE template_maps IS_TEMPLATE true',
      'CREATE DATABASE template_closed IS_TEMPLATE true ALLOW_CONNECTIONS false OWNER "Web user"',
      'CREATE EXTENSION citext',
      'CREATE TABLE settings AS SELECT 1 AS version',
      'ALTER TABLE settings OWNER TO "Web user"',
    )
  // The login is not the superuser that initdb created, which can never be dropped.
  const [a, b] = [withUser(pair.a, 'admin'), withUser(pair.b, 'admin')]
  const { replication } = pair
  const body = '\nCREATE ROLE kept;\nDROP ROLE kept;\n'
  await psql(a, 'postgres', 'UPDATE settings SET version = 2', 'CREATE ROLE later', 'ALTER ROLE "Web user" CREATEDB')
  await psql(a, 'app', `CREATE PROCEDURE rotate() LANGUAGE sql AS $$${body}$$`)
  await restore({ ...pair, a, b })

  const facts = [
    'TABLE settings',
    'SELECT datname, datistemplate FROM pg_database ORDER BY 1',
    'SELECT rolname, rolcreatedb FROM pg_roles ORDER BY 1',
    'SELECT extname FROM pg_extension ORDER BY 1',
  ]
  assert.equal(await psql(b, 'postgres', ...facts), await psql(a, 'postgres', ...facts))
  assert.equal(await psql(b, 'app', "SELECT prosrc FROM pg_proc WHERE proname = 'rotate'"), body.trim())

  const asWebUser = withUser(a, 'Web user')
  const refusal = /account Web user is not a superuser \(superusers: first, admin\).*postgres:..first:\S+@db\/app/
  await assert.rejects(replication.prepareSource(asWebUser), refusal)
  await assert.rejects(replication.dumps!.checkRights(asWebUser), refusal)
})

test('a dump of MariaDB replaces the databases, tables and routines of a new server', async () => {
  await buildMariadbImage()
  await using pair = await startMysqlPair('firedrill-mariadb')
  const { a, b } = pair
  await pair.start(b)
  const initScript = `CREATE DATABASE base; CREATE TABLE base.kinds (id int PRIMARY KEY); INSERT base.kinds VALUES (1);
    CREATE TABLE items (kind int, FOREIGN KEY (kind) REFERENCES base.kinds (id)); INSERT items VALUES (1);
    CREATE VIEW base.overview AS SELECT * FROM app.items; CREATE FUNCTION answer() RETURNS int DETERMINISTIC RETURN 42;
    CREATE ROLE reader; GRANT SELECT ON base.* TO reader; CREATE TABLE obsolete (id int)`
  for (const server of [a, b]) await sql(server, initScript)
  await sql(a, 'INSERT base.kinds VALUES (2); INSERT items VALUES (2); DROP TABLE obsolete')
  await restore(pair)

  const facts = 'SHOW TABLES; SELECT * FROM base.overview; SELECT * FROM base.kinds; SELECT answer()'
  assert.equal(await sql(b, facts), await sql(a, facts))
})
