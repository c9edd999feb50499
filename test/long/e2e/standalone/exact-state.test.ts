// Makes one mistake at a time in a team's dump or in its restore. The case at rest must name each.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { RealApp } from '#test/rigs/real-app.ts'

interface Mistake {
  readonly title: string
  /** Edits the dump with sed. */
  readonly edit?: string
  /** Runs after the restore. */
  readonly statement?: string
  readonly exitCode: number
  readonly evidence: RegExp
}

const common: readonly Mistake[] = [
  { title: 'no mistake', exitCode: 0, evidence: /20,1\d\d rows in \d tables, and \d+ definitions, are equal/ },
  {
    title: 'a script updates one order',
    statement: 'UPDATE orders SET total = 0 WHERE id = 15000',
    exitCode: 1,
    evidence: /1 of 20,000 rows in orders differs/,
  },
  {
    title: 'a script inserts the ledger twice',
    statement: 'INSERT INTO ledger SELECT * FROM ledger',
    exitCode: 2,
    evidence: /ledger has 200 rows instead of 100/,
  },
  {
    title: 'a script drops a default',
    statement: 'ALTER TABLE orders ALTER total DROP DEFAULT',
    exitCode: 1,
    evidence: /orders.* differs/,
  },
  { title: 'the restore does nothing', edit: 'd', exitCode: 1, evidence: /it has none of its 20,1\d\d rows/ },
]

const postgres = {
  service: {
    build: '../postgres',
    environment: { POSTGRES_USER: 'shop', POSTGRES_DB: 'shop', POSTGRES_PASSWORD: 'not-a-real-secret' },
    healthcheck: { test: ['CMD', 'pg_isready', '-h', '127.0.0.1'], interval: '1s', start_period: '1m' },
    volumes: ['data:/var/lib/postgresql/data', 'backups:/var/tmp'],
  },
  url: 'postgres://shop:not-a-real-secret@db/shop',
  client: 'psql -qX -h 127.0.0.1 -U shop',
  login: 'export PGPASSWORD=$POSTGRES_PASSWORD',
  dump: 'pg_dumpall -U shop --roles-only && pg_dump -U shop',
  schema: `CREATE ROLE reports;
    CREATE TABLE orders (id serial PRIMARY KEY, item text NOT NULL, total int DEFAULT 0);
    INSERT INTO orders (item, total) SELECT md5(n::text), n FROM generate_series(1, 20000) n;
    CREATE TABLE ledger (amount int); INSERT INTO ledger SELECT generate_series(1, 100);
    CREATE VIEW revenue AS SELECT sum(total) FROM orders;
    GRANT SELECT ON orders TO reports;
    ALTER TABLE ledger ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON ledger USING (amount > 0);`,
  omissions: [
    ["a table's rows", String.raw`/^COPY public.ledger/,/^\\[.]$/d`, /ledger lacks 100 of 100 rows/],
    ['half of the orders', String.raw`/^1[0-9]{4}\t/d`, /orders lacks 10,000 of 20,000 rows/],
    ['a view', '/^CREATE VIEW/,/;$/d; /^ALTER VIEW/d', /the view revenue is missing/],
    ['the grants', '/^GRANT /d', /grants on orders.* missing/],
    ['row security', '/ROW LEVEL SECURITY|^CREATE POLICY/d', /policy own.* is missing/],
  ] as const,
}

const mariadb = {
  service: {
    build: '../mariadb',
    environment: {
      MYSQL_DATABASE: 'shop',
      MYSQL_USER: 'reports',
      MYSQL_PASSWORD: 'not-a-real-password',
      MYSQL_ROOT_PASSWORD: 'not-a-real-secret',
    },
    healthcheck: { test: ['CMD', 'mariadb-admin', 'ping'], interval: '1s', start_period: '1m' },
    volumes: ['data:/var/lib/mysql', 'backups:/var/tmp'],
  },
  url: 'mysql://root:not-a-real-secret@db/shop',
  client: 'mariadb -h 127.0.0.1 -u root shop',
  login: 'export MYSQL_PWD=$MYSQL_ROOT_PASSWORD',
  dump: `mariadb-dump -h 127.0.0.1 -u root shop && echo 'GRANT SELECT ON shop.orders TO reports;'`,
  schema: `CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, item text NOT NULL, total int DEFAULT 0);
    INSERT INTO orders (id, item, total) SELECT seq, md5(seq), seq FROM seq_1_to_20000;
    CREATE TABLE ledger (amount int); INSERT INTO ledger SELECT seq FROM seq_1_to_100;
    CREATE VIEW revenue AS SELECT sum(total) AS total FROM orders;
    GRANT SELECT ON shop.orders TO reports;`,
  omissions: [
    ["a table's rows", '/^INSERT INTO .ledger/,/;$/d', /ledger lacks 100 of 100 rows/],
    ['half of the orders', '/^.1[0-9]{4},/d', /orders lacks 10,000 of 20,000 rows/],
    ['a view', '/50001 (CREATE ALGORITHM|CREATE VIEW)/,/[*].;$/d', /the view revenue is missing/],
    ['the grants', '/^GRANT /d', /grants.*reports/],
  ] as const,
}

async function drillMistakes(context: TestContext, store: typeof postgres | typeof mariadb): Promise<void> {
  const { service, url, client, login, dump, schema, omissions } = store
  const run = (statement: string): string => `${login}; echo "${statement}" | ${client}`
  const app = new RealApp(context, 'attachments')
  app.write('compose.yaml', JSON.stringify({ services: { db: service }, volumes: { data: {}, backups: {} } }))
  const setup = [{ in: 'db', command: run(schema) }]
  const topology = { compose: 'compose.yaml', outside: ['backups'], members: ['db'], workload: url, setup }
  app.write('firedrill.yaml', JSON.stringify(topology))

  const ofDumps = omissions.map(([what, edit, evidence]): Mistake => {
    return { title: `the dump lacks ${what}`, edit, exitCode: 1, evidence }
  })
  for (const { title, edit = '', statement = 'SELECT 1', exitCode, evidence } of [...common, ...ofDumps])
    await context.test(title, async () => {
      const restore = `until (${run('SELECT 1')}); do sleep 0.2; done; ${login}; sed -E '${edit}' /var/tmp/dump | ${client}`
      const method = [
        { exec: { in: 'db', command: `${login}; (${dump}) >/var/tmp/dump` } },
        { fault: { id: 'disk', kind: 'disk-loss', target: 'db', 'wait-out': true } },
        { heal: 'disk' },
        { exec: { in: 'db', restore: true, 'backup-within': '0s', command: restore } },
        { exec: { in: 'db', command: run(statement) } },
        { 'wait-for': { event: 'steady' } },
      ]
      app.write('restore.yaml', JSON.stringify({ title, objectives: { rpo: '30s' }, load: { rate: '10/s' }, method }))
      await app.firedrill(exitCode, 'run', 'restore.yaml', ...(exitCode === 1 ? [] : ['--case', 'at-rest']))
      const { rows } = app.latestJournal().state!
      assert.match(rows.map((row) => row.evidence).join('\n'), evidence)
    })
}

void test('each mistake in a restore of Postgres is named', (context) => drillMistakes(context, postgres))

void test('each mistake in a restore of MariaDB is named', (context) => drillMistakes(context, mariadb))
