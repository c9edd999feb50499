// A manifest of Postgres must show each mistake, and nothing after a healthy transfer.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareStores } from '#compose/state/manifest/stores.ts'
import { spreadCounters } from '#databases/postgres/counters.ts'
import type { ReplicaServer } from '#databases/replication.ts'
import { listDifferences, openManifests } from '../rigs/manifests.ts'
import { run } from '../rigs/run-program.ts'
import { docker } from '../rigs/run-program.ts'
import { buildPostgresImage } from '../rigs/second-region-postgres.ts'
import { loginTo, runCommand, runScript, startReplicaPair } from '../rigs/second-region-replicas.ts'

const url = 'postgres://first:secret@db/app'

/** Postgres rewords the checks, the partial index, the policy and the view `kinds` when it loads a dump. */
const schema = String.raw`
  CREATE ROLE reports LOGIN PASSWORD 'secret'; CREATE ROLE "Web user" IN ROLE reports;
  CREATE EXTENSION citext;
  CREATE TABLE orders (id serial PRIMARY KEY, item text NOT NULL, total int DEFAULT 0,
    state varchar(9) CONSTRAINT known CHECK (state IN ('new', 'paid')), CHECK (total BETWEEN 0 AND 99999 AND id > 0));
  INSERT INTO orders (item, total) SELECT md5(n::text), n FROM generate_series(1, 20000) n;
  CREATE INDEX unpaid ON orders (id) WHERE state NOT IN ('paid', 'it''s (free');
  CREATE TABLE ledger (amount int); INSERT INTO ledger SELECT generate_series(1, 100);
  CREATE VIEW revenue AS SELECT sum(total) FROM orders;
  CREATE VIEW kinds AS SELECT 'a' AS kind, 1::bigint AS size, NULL AS note FROM orders WHERE state IN ('new', 'paid')
    UNION SELECT 'b', NULL, NULL UNION SELECT 'c', 2, 'x';
  GRANT SELECT ON orders TO reports;
  ALTER TABLE ledger ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON ledger USING (amount BETWEEN 1 AND 9 AND true);
  CREATE PROCEDURE delete_note(id int) LANGUAGE sql AS 'DELETE FROM ledger';
  CREATE SCHEMA "Odd one";
  CREATE TABLE "Odd one"."a ""b" (at timestamptz DEFAULT '2020-01-01', body text, data bytea, ratio float8,
    twice float8 GENERATED ALWAYS AS (2 * ratio) STORED) PARTITION BY RANGE (at);
  CREATE TABLE early PARTITION OF "Odd one"."a ""b" FOR VALUES FROM (MINVALUE) TO ('2021-01-01');
  CREATE TABLE late PARTITION OF "Odd one"."a ""b" DEFAULT;
  INSERT INTO "Odd one"."a ""b" VALUES (DEFAULT, E'é\n\\.\n', '\x000a', 0.1), (now(), repeat('long', 99999), NULL, NULL);
  CREATE TABLE parent (a int); CREATE TABLE child (b int) INHERITS (parent); ALTER TABLE parent ADD c int;
  INSERT INTO child VALUES (1, 2, 3);
  CREATE UNLOGGED TABLE cache (id int GENERATED ALWAYS AS IDENTITY); INSERT INTO cache DEFAULT VALUES;
  CREATE MATERIALIZED VIEW snapshot AS SELECT clock_timestamp();
  CREATE SEQUENCE invoice_no; CREATE SEQUENCE countdown INCREMENT -2; SELECT nextval('invoice_no'), nextval('countdown');
  CREATE TABLE items (order_id int CONSTRAINT ordered REFERENCES orders);
  SELECT lo_from_bytea(7000, 'a file');`

const shell = (server: ReplicaServer, script: string, ...argv: readonly string[]) =>
  server.run(['bash', '-o', 'pipefail', '-ec', script, ...argv], {
    PGUSER: 'first',
    PGPASSWORD: 'secret',
    PGDATABASE: 'app',
  })
const sql = (server: ReplicaServer, text: string) => shell(server, 'psql -qX -c "$0"', text)

test('manifests of Postgres', async (context) => {
  const environment = { POSTGRES_USER: 'first', POSTGRES_PASSWORD: 'secret', POSTGRES_DB: 'app' }
  await using pair = await startReplicaPair(url, { image: await buildPostgresImage(), environment })
  using manifests = openManifests()
  const { a, b, replication } = pair
  await sql(a, schema)
  const original = await manifests.ofStore(a.host, url)
  const differencesOf = async ({ host }: ReplicaServer) => listDifferences(original, await manifests.ofStore(host, url))

  await context.test('every table is counted under the name of its root', async () => {
    const { tables } = await compareStores(original, original)
    const counts = Object.fromEntries(tables.map(({ name, before }) => [name, before]))
    const expected = { cache: 1, ledger: 100, 'Odd one.a b': 2, orders: 20_000, parent: 1, pg_largeobject: 1 }
    assert.deepEqual(counts, { ...expected, items: 0, snapshot: 1 })
  })

  await context.test('a replica lacks only the rows of an unlogged table, also after its promotion', async () => {
    await pair.follow(b, a)
    assert.deepEqual(await differencesOf(b), ['cache: 1 -1 +0 = 0'])
    await pair.promote(b)
    await sql(b, 'REFRESH MATERIALIZED VIEW snapshot')
    assert.deepEqual(await differencesOf(b), ['cache: 1 -1 +0 = 0', 'snapshot: 1 -1 +1 = 1'])
  })

  await context.test("firedrill's dump is equal on a new server", async () => {
    await pair.startEmpty(b)
    await runScript(b, replication.dumps!.script(loginTo(a), '/tmp/all.sql'))
    await runCommand(b, replication.dumps!.restoration(loginTo(b), '/tmp/all.sql'))
    assert.deepEqual(await differencesOf(b), [])
  })

  const recreate = 'dropdb --force --maintenance-db=postgres app; createdb app'
  await context.test('pg_restore is equal, although the password has another salt', async () => {
    await sql(b, "ALTER ROLE first PASSWORD 'secret'")
    await shell(b, `${recreate}; pg_dump -h "$0" -Fc | pg_restore -d app`, a.host)
    assert.deepEqual(await differencesOf(b), [])
  })

  await context.test('a restored materialized view is named as recomputed', async () => {
    assert.deepEqual((await compareStores(original, await manifests.ofStore(b.host, url))).recomputed, ['snapshot'])
  })

  await context.test('each omission of a dump is named', async () => {
    const omissions = [
      String.raw`/^COPY public.ledger/,/^\\[.]$/d`,
      String.raw`/^1[0-9]{4}\t/d`,
      '/^CREATE VIEW public.revenue/,/;$/d; /^ALTER VIEW public.revenue/d',
      '/^GRANT /d',
      '/ROW LEVEL SECURITY|^CREATE POLICY/d',
      '/setval.*(orders|countdown)/d',
      '/setval.*invoice_no/s/true/false/',
      '$aALTER TABLE public.items DISABLE TRIGGER ALL;',
    ]
    const restore = `${recreate}; pg_dump -h "$0" | sed -E "$1" | psql -qX -v ON_ERROR_STOP=1`
    await shell(b, restore, a.host, omissions.join('\n'))
    assert.deepEqual(await differencesOf(b), [
      'ledger: 100 -100 +0 = 0',
      'orders: 20000 -10000 +0 = 10000',
      'countdown: sequence countdown behind',
      'invoice_no: sequence invoice_no behind',
      'items: constraint ordered on items changed',
      'ledger: policy own on ledger missing',
      'ledger: row security of ledger missing',
      'orders: sequence orders_id_seq behind',
      'orders: set of grants on orders missing',
      'revenue: view revenue missing',
    ])
  })

  await context.test('each change of a script is named', async () => {
    await sql(a, 'CREATE DATABASE other')
    await shell(a, 'psql -d other -c "CREATE TABLE notes AS SELECT 1"')
    await sql(
      a,
      `UPDATE orders SET total = 0 WHERE id = 15000; INSERT INTO ledger SELECT * FROM ledger;
      ALTER TABLE orders ALTER total DROP DEFAULT, DROP CONSTRAINT known, ADD CONSTRAINT known CHECK (state IN ('new', 'Paid'));
      DROP PROCEDURE delete_note; DROP INDEX unpaid; DROP TABLE cache; SELECT lo_put(7000, 0, 'A');
      ALTER ROLE reports PASSWORD NULL; REVOKE reports FROM "Web user"; ALTER VIEW revenue OWNER TO reports`,
    )
    assert.deepEqual(await differencesOf(a), [
      'cache: 1 -1 +0 = null',
      'ledger: 100 -0 +100 = 200',
      'orders: 20000 -1 +1 = 20000',
      'other.notes: null -0 +1 = 1',
      'pg_largeobject: 1 -1 +1 = 1',
      'Web user: set of grants to the role Web user missing',
      'delete_note: procedure delete_note missing',
      'orders: definition of orders changed',
      'orders: index unpaid missing',
      'other: definition of the database other added',
      'reports: role reports changed',
      'revenue: view revenue changed',
    ])
  })

  await context.test('two equal counters differ once they are spread', async () => {
    await sql(a, 'CREATE TABLE issues (id serial); CREATE TABLE files (id int GENERATED ALWAYS AS IDENTITY)')
    await spreadCounters(a)
    await sql(a, 'INSERT INTO issues DEFAULT VALUES; INSERT INTO files DEFAULT VALUES')
    assert.ok(Number(await shell(a, 'psql -qAtXc "SELECT abs((TABLE issues) - (TABLE files))"')) >= 1000)
  })

  await context.test('a logical replication slot that is gone is named', async () => {
    await sql(a, 'ALTER SYSTEM SET wal_level = logical')
    await run('docker', 'stop', a.host)
    await pair.start(a)
    await sql(a, "SELECT pg_create_logical_replication_slot('changes', 'pgoutput')")
    const withSlot = await manifests.ofStore(a.host, url)
    await sql(a, "SELECT pg_drop_replication_slot('changes')")
    assert.deepEqual(await listDifferences(withSlot, await manifests.ofStore(a.host, url)), [
      'changes: logical replication slot changes missing',
    ])
  })

  await context.test('an ordinary account and a stopped server are errors', async () => {
    const denial = /permission denied for table pg_authid.*reports must be a superuser/
    await assert.rejects(manifests.ofStore(b.host, 'postgres://reports:secret@db/app'), denial)
    await docker('kill', b.host)
    await assert.rejects(manifests.ofStore(b.host, url), { name: 'EnvironmentError' })
  })
})
