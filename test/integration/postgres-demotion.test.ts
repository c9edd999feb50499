// The mode `read-only` of the emulated failover, on a real server.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadUrl } from '#containers/client/create-driver.ts'
import { Attempt } from '#containers/client/drivers/attempt.ts'
import { openSession } from '#containers/client/failover-routes.ts'
import { connectPostgres } from '#databases/postgres/driver.ts'
import type { AdminAction } from '#schema/database-failover.ts'
import { startSecuredServer, timeoutMs } from '#test/rigs/secured-server.ts'

const script = `initdb -N data; echo 'host all all all trust' >>data/pg_hba.conf; postgres -D data -F -h '*' -p 7000`
const schema = `CREATE USER app; GRANT CREATE ON SCHEMA public TO app; SET ROLE app;
  CREATE TABLE locked (n int); CREATE TABLE "a b" (n int);
  CREATE TABLE parts (n int) PARTITION BY LIST (n); CREATE TABLE part PARTITION OF parts DEFAULT; RESET ROLE;
  CREATE FUNCTION forbid() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no DDL'; END $$;
  CREATE EVENT TRIGGER forbid ON ddl_command_start EXECUTE FUNCTION forbid()`
const insert = 'INSERT INTO "a b" VALUES (1)'
const attempt = () => new Attempt(timeoutMs)

test('a demotion refuses BEGIN READ WRITE in old sessions only, and leaves nothing behind', async (context) => {
  const { address, exec } = await startSecuredServer(context, 'postgres', script, /ready to accept/)
  const url = loadUrl(`postgres://postgres@${address}/postgres`)
  const dump = async () => (await exec('pg_dumpall', '-sp', '7000')).replaceAll(/^\\(un)?restrict.*/gm, '')
  async function administer(action: AdminAction): Promise<void> {
    const session = await openSession(url, url.hosts[0]!, attempt())
    await session[action](attempt()).finally(() => session.link.close())
  }
  async function connect() {
    const link = connectPostgres({ ...url, user: 'app' }, url.hosts[0]!)
    context.after(() => link.close())
    await link.open!()
    return async (...statements: string[]) => {
      for (const statement of statements) await link.run(attempt(), statement)
    }
  }
  await exec('psql', '-p', '7000', '-c', schema)
  const before = await dump()
  const [old, blocker] = await Promise.all([connect(), connect()])
  await blocker('BEGIN', 'INSERT INTO locked VALUES (1)', 'TABLE parts')

  await administer('demote')
  await administer('promote')
  await assert.rejects(old(insert), /read-only transaction/)
  for (const write of [insert, 'UPDATE parts SET n = 2', 'DELETE FROM part', 'TRUNCATE "a b"']) {
    await assert.rejects(old('BEGIN READ WRITE', write), { code: '0A000' })
    await old('ROLLBACK', 'TABLE "a b"')
  }
  const fresh = await connect()
  await fresh(insert, 'SET default_transaction_read_only = on', 'BEGIN READ WRITE', insert, 'COMMIT')

  await administer('restore')
  assert.equal(await dump(), before)
  await old('BEGIN READ WRITE', insert, 'COMMIT')
  await administer('restore')
})
