// Plants keys in real servers, and checks that the search finds exactly those that exist.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client } from 'pg'
import { loadMember } from '#containers/client/create-driver.ts'
import type { ConfiguredDriver } from '#drivers/driver.ts'
import { KeyTables } from '#containers/client/table-search.ts'
import { Verifier } from '#containers/client/verify.ts'
import { startSecuredServer } from '#test/rigs/secured-server.ts'
import { formatKey, newKeyPrefix } from '#util/keys.ts'

// With these settings, a small search would need the JIT library, which the image lacks, and a commit is visible before
// it is in the log's files.
const postgresScript = `initdb -N data; echo 'host all all all trust' >>data/pg_hba.conf
  printf '%s\\n' "listen_addresses = '*'" port=7000 fsync=off autovacuum=off synchronous_commit=off jit_above_cost=50 \\
    wal_compression=on wal_keep_size=1GB >>data/postgresql.conf
  pg_ctl -D data -l log start; exec sleep infinity`

const schema = `DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO app;
  CREATE TABLE notes (id int, body text) WITH (fillfactor = 90);
  INSERT INTO notes SELECT n, md5(n::text) FROM generate_series(1, 5000) n;
  CREATE TABLE events (id int, body text) PARTITION BY LIST (id);
  CREATE TABLE events_a PARTITION OF events FOR VALUES IN (1);
  CREATE TABLE events_b PARTITION OF events DEFAULT;
  CREATE UNLOGGED TABLE sessions (body text);
  GRANT SELECT ON ALL TABLES IN SCHEMA public TO app`

/** Lists each row with a key as the table's name and the key's number. */
async function listRows(tables: KeyTables, prefix: string): Promise<string[]> {
  const found = await tables.read({ prefixes: [prefix], isPoll: false })
  return found
    .flatMap(({ name, rows }) =>
      Object.entries(rows).flatMap(([key, count]) => Array<string>(count).fill(`${name} ${Number(key.slice(-2))}`)),
    )
    .toSorted()
}

test('the search for keys in Postgres', async (context) => {
  const { address, exec } = await startSecuredServer(context, 'postgres', postgresScript, /server started/)
  const urlOf = (user: string): string => `postgres://${user}@${address}/postgres`
  const shell = (script: string) => exec('sh', '-ec', `cd /tmp; export PGPORT=7000 PGOPTIONS='-c jit=off'; ${script}`)
  const start = 'pg_ctl -D data -l log start'
  const crash = 'pg_ctl -D data -m immediate stop'
  const switchToCopy = `${crash}; rm -r data; mv copy data; ${start}`

  async function sql(...statements: readonly string[]): Promise<void> {
    await using clients = new AsyncDisposableStack()
    const client = clients.adopt(new Client(urlOf('postgres')), (opened) => opened.end())
    await client.connect()
    for (const statement of ['SET jit = off', ...statements]) await client.query(statement)
  }
  await sql('CREATE USER app')

  /** Key 0 is planted in an old page before the tracking begins, so it shows whether the search read the whole table. */
  async function prepare({ user = 'postgres', beforeTracking = ':' } = {}) {
    const prefix = newKeyPrefix()
    const key = (number: number): string => `'${formatKey(prefix, 0, number)}'`
    await sql(schema, `UPDATE notes SET body = ${key(0)} WHERE id = 1`, 'CHECKPOINT')
    await shell(beforeTracking)
    const tables = new KeyTables({ urls: { db: urlOf(user) }, ignored: [] }, loadMember)
    await tables.track(prefix)
    return {
      key,
      insert: (number: number) => sql('SET synchronous_commit = on', `INSERT INTO notes VALUES (0, ${key(number)})`),
      expect: async (...rows: readonly string[]) => assert.deepEqual(await listRows(tables, prefix), rows),
    }
  }

  await context.test('skips the old pages, and follows inserts, updates and deletions', async () => {
    const { key, insert, expect } = await prepare()
    await expect()
    // This row is too long for its page.
    await sql(`UPDATE notes SET body = repeat('x', 1500) || ${key(3)} WHERE id = 3000`)
    await expect('notes 3')
    await insert(1)
    await sql(`UPDATE notes SET body = upper(${key(2)}) WHERE id = 2000`)
    await expect('notes 1', 'notes 2', 'notes 3')
    await sql(`DELETE FROM notes WHERE body = ${key(1)}`, `BEGIN; INSERT INTO notes VALUES (0, ${key(4)}); ROLLBACK`)
    await expect('notes 2', 'notes 3')
    await sql('DELETE FROM notes WHERE id BETWEEN 1000 AND 1500', 'VACUUM FREEZE notes')
    await insert(2)
    await shell(`echo 0,${key(5)} | psql -c 'COPY notes FROM STDIN CSV'`)
    await expect('notes 2', 'notes 2', 'notes 3', 'notes 5')
  })

  await context.test('finds rows in partitions, TOAST, and unlogged and new tables', async () => {
    const { key, expect } = await prepare()
    const longText = `(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 9000) n)`
    await sql(
      `INSERT INTO events VALUES (1, ${key(1)}), (2, ${key(2)})`,
      `UPDATE notes SET body = ${longText} || ${key(3)} WHERE id = 4000`,
      `INSERT INTO sessions VALUES (${key(4)})`,
      `CREATE TABLE later AS SELECT ${key(5)}::text`,
    )
    await expect('events 1', 'events 2', 'later 5', 'notes 3', 'sessions 4')
  })

  await context.test('finds a row that is committed after a search has passed its record', async () => {
    const { key, insert, expect } = await prepare()
    await using clients = new AsyncDisposableStack()
    const client = clients.adopt(new Client(urlOf('postgres')), (opened) => opened.end())
    await client.connect()
    await client.query(`BEGIN; INSERT INTO events VALUES (1, ${key(1)})`)
    await insert(2)
    await expect('notes 2')
    await client.query('COMMIT')
    await expect('events 1', 'notes 2')
  })

  await context.test('follows the log into another segment, through a crash and to a promoted replica', async () => {
    const { insert, expect } = await prepare()
    await sql(`SELECT pg_logical_emit_message(true, 'test', repeat('x', 20000000))`)
    await insert(1)
    await shell(`${crash}; cp -a data copy; touch copy/standby.signal; ${start}`)
    await insert(2)
    await shell(`${switchToCopy}; pg_ctl -D data promote`)
    await insert(3)
    await expect('notes 1', 'notes 3')
  })

  await context.test('counts the rows that refer to a key, in the new pages or in all', async () => {
    const prefix = newKeyPrefix()
    const key = (number: number): string => formatKey(prefix, 0, number)
    await sql(`DROP SCHEMA public CASCADE; CREATE SCHEMA public;
      CREATE TABLE orders (id bigint PRIMARY KEY, shop char(9), code bytea, body text, UNIQUE (shop, code),
        previous bigint REFERENCES orders);
      CREATE TABLE "Lines" ("Order" bigint REFERENCES orders);
      CREATE TABLE parcels (shop char(9), code bytea, FOREIGN KEY (shop, code) REFERENCES orders (shop, code))
        PARTITION BY LIST (shop);
      CREATE TABLE all_parcels PARTITION OF parcels DEFAULT;
      CREATE TABLE accepted (order_id bigint REFERENCES orders);
      INSERT INTO orders SELECT generate_series(1, 1000); INSERT INTO "Lines" SELECT generate_series(1, 1000);
      SELECT pg_stat_force_next_flush()`)
    const settings = { urls: { db: urlOf('postgres') }, ignored: ['accepted'] }
    const tracked = new KeyTables(settings, loadMember)
    await tracked.track(prefix)
    await sql(`INSERT INTO orders VALUES (9007199254740993, 'it''s', '\\x00ff', '${key(1)}'), (0, NULL, NULL, '${key(2)}');
      UPDATE orders SET previous = 9007199254740993 WHERE id = 0;
      INSERT INTO "Lines" VALUES (9007199254740993), (9007199254740993), (0);
      INSERT INTO parcels VALUES ('it''s', '\\x00ff'); INSERT INTO accepted VALUES (0);
      SELECT pg_stat_force_next_flush()`)
    for (const tables of [tracked, new KeyTables(settings, loadMember)])
      assert.deepEqual(await listRows(tables, prefix), [
        'Lines 1',
        'Lines 1',
        'Lines 2',
        'orders 1',
        'orders 2',
        'parcels 1',
      ])
    const counts = (await tracked.countRows()).map(({ name, count }) => `${name} ${count}`)
    assert.deepEqual(counts.toSorted(), ['Lines 1003', 'orders 1002', 'parcels 1'])

    // This row is in an old page, which a search for new rows must not read.
    await sql(`UPDATE orders SET body = '${key(3)}' WHERE id = 1`)
    assert.deepEqual(
      (await listRows(tracked, prefix)).filter((row) => row.endsWith(' 3')),
      ['orders 3'],
    )
  })

  await context.test('can begin on a standby', async () => {
    const { insert, expect } = await prepare({ beforeTracking: `${crash}; touch data/standby.signal; ${start}` })
    await shell('pg_ctl -D data promote')
    await insert(1)
    await expect('notes 1')
  })

  await context.test('reads everything on a server with another history', async () => {
    const { insert, expect } = await prepare({ beforeTracking: `${crash}; cp -a data copy; ${start}` })
    await insert(1)
    await expect('notes 1')
    await shell(switchToCopy)
    // The same statement ends at the same point of the log.
    await insert(2)
    await insert(3)
    await expect('notes 0', 'notes 2', 'notes 3')
  })

  const causes = {
    'the early end of a segment': `psql -c 'SELECT pg_switch_wal()' -c 'CHECKPOINT'`,
    'a rewrite': `psql -c 'VACUUM FULL notes'`,
    'a restore from a dump': `pg_dump --clean -t notes >dump; psql -f dump`,
    'the removal of a segment': `psql -c 'ALTER SYSTEM SET wal_keep_size = 0' \\
      -c "SELECT FROM pg_logical_emit_message(true, 'test', repeat('x', 40000000))"; pg_ctl -D data -l log restart; psql -c CHECKPOINT`,
  }
  for (const [cause, script] of Object.entries(causes))
    await context.test(`reads the whole table after ${cause}`, async () => {
      const { insert, expect } = await prepare()
      await insert(1)
      await shell(script)
      await expect('notes 0', 'notes 1')
    })

  await context.test('reads everything as a user who cannot read the log', async () => {
    const { insert, expect } = await prepare({ user: 'app' })
    await insert(1)
    await expect('notes 0', 'notes 1')
    assert.doesNotMatch(await shell('cat log'), /permission denied/)
  })

  await context.test(
    'fails the first trial for good on a table that cannot be read, unless it is accepted',
    async () => {
      await sql(
        schema,
        `CREATE TABLE audit_2024 AS SELECT 'x'::text; GRANT SELECT ON audit_2024 TO app`,
        `ALTER TABLE audit_2024 ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON audit_2024 USING (current_setting('app.tenant') = 'a')`,
      )
      function runTrial(ignored: string[]) {
        const tables = new KeyTables({ urls: { db: urlOf('app') }, ignored }, loadMember)
        const driver: ConfiguredDriver = {
          tables,
          finalSource: 'tables',
          invoke: ({ key }) =>
            sql(`INSERT INTO notes VALUES (0, '${key}')`).then(() => ({ outcome: 'ok', sentNs: 0n })),
          finalRead: (writes) => tables.find(writes),
          close() {},
        }
        return new Verifier(driver).run()
      }
      const { kind, cause, message } = (await runTrial([]))!
      assert.deepEqual([kind, cause], ['table', 'contract'])
      assert.match(message, /^audit_\* could not be searched \(.*app.tenant.*\); list it under accept.tables$/)
      assert.equal(await runTrial(['audit_*']), null)
    },
  )
})

test('the search for keys in Redis finds names, values and members among other strings', async (context) => {
  const script = 'exec redis-server --port 7000 --protected-mode no'
  const { address, exec } = await startSecuredServer(context, 'redis', script, /Ready to accept/)
  const prefix = newKeyPrefix()
  const key = (number: number): string => formatKey(prefix, 0, number)
  const commands = `for n = 1, 1000 do redis.call('SET', 'cache:' .. n, n) end
    redis.call('MSET', 'order:${key(1)}', 'paid', 'latest', '${key(2)}', 'a ${key(3)}', '')
    redis.call('RPUSH', 'jobs', '${key(4)}')`
  await exec('redis-cli', '-p', '7000', 'EVAL', commands, '0')
  const tables = new KeyTables({ urls: { kv: `redis://${address}` }, ignored: [] }, loadMember)
  assert.deepEqual(await listRows(tables, prefix), ['a * 3', 'jobs 4', 'latest 2', 'order:* 1'])
})
