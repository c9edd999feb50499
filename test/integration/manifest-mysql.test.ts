// A manifest of MariaDB must show each mistake, and nothing after a healthy transfer. Set TEST_MYSQL_IMAGE to test
// another image, such as mysql:8.4.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareStores } from '#compose/state/manifest/stores.ts'
import { spreadCounters } from '#databases/mysql/counters.ts'
import type { ReplicaServer } from '#databases/replication.ts'
import { listDifferences, openManifests } from '../rigs/manifests.ts'
import { buildMariadbImage } from '../rigs/mysql-server.ts'
import { eventually } from '../rigs/rig.ts'
import { startMysqlPair } from '../rigs/second-region-mysql.ts'
import { loginTo, runCommand, runScript } from '../rigs/second-region-replicas.ts'

const image = process.env['TEST_MYSQL_IMAGE'] ?? 'firedrill-mariadb'
if (image === 'firedrill-mariadb') await buildMariadbImage()

const schema = String.raw`
  SET NAMES latin1;
  CREATE TABLE digits (n int); INSERT digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);
  CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, item varchar(40), total int DEFAULT 0, CHECK (item <> 'none'))
    COLLATE utf8mb4_unicode_ci;
  INSERT orders SELECT id, CONCAT('item ', id), id FROM (SELECT 1 + a.n + 10 * b.n + 100 * c.n + 1000 * d.n + 10000 * e.n AS id
    FROM digits a, digits b, digits c, digits d, digits e WHERE e.n < 2) numbers;
  CREATE TABLE ledger (amount int, FOREIGN KEY (amount) REFERENCES orders (id)); INSERT ledger SELECT n + 1 FROM digits;
  CREATE INDEX by_total ON orders (total); CREATE UNIQUE INDEX by_item ON orders (item);
  CREATE VIEW revenue AS SELECT SUM(total), 'EUR' FROM orders;
  CREATE DATABASE other;
  CREATE TABLE other.${'`odd ``one`'} (body longtext, data blob, at timestamp NULL, ratio float, flags bit(9),
    hidden int INVISIBLE DEFAULT 7, twice float AS (2 * ratio));
  INSERT other.${'`odd ``one`'} (body, data, at, ratio, flags)
    VALUES (NULL, 0x000AFF5C, NOW(), 0.123456789, 10), (REPEAT('a\n', 99999), '', NULL, NULL, NULL);
  CREATE ROLE reader; GRANT SELECT ON other.* TO reader;
  CREATE USER reports IDENTIFIED BY 'secret'; GRANT reader TO reports; GRANT SELECT (total, id) ON orders TO reports;
  CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM ledger;
  CREATE TRIGGER rounded BEFORE INSERT ON ledger FOR EACH ROW SET NEW.amount = ABS(NEW.amount);
  DELIMITER //
  CREATE PROCEDURE delete_note(note int) BEGIN -- It's a comment.
    DELETE FROM notes /* and another */ WHERE id = note AND '#' <> '-- '; END //`

const defineClient = `client() { "$(command -v mariadb || echo mysql)" -uroot "$@"; }
  dump() { "$(command -v mariadb-dump || echo mysqldump)" -uroot --loose-set-gtid-purged=OFF "$@" 2>/dev/null; }`
const shell = ({ run, url }: ReplicaServer, script: string, ...argv: readonly string[]) =>
  run(['bash', '-o', 'pipefail', '-ec', `${defineClient}\n${script}`, ...argv], { MYSQL_PWD: url.password })
const sql = (server: ReplicaServer, text: string) =>
  shell(server, 'client -h "$0" --comments app <<<"$1"', server.host, text)

test(`manifests of ${image}`, async (context) => {
  await using pair = await startMysqlPair(image)
  using manifests = openManifests()
  const { a, b, replication } = pair
  const url = `mysql://root:${encodeURIComponent(a.url.password)}@db/app`
  await sql(a, schema)
  await pair.follow(b, a)
  await sql(a, "CREATE EVENT later ON SCHEDULE AT '2037-01-01' DO DO 1")
  await pair.catchUp(a, b)
  const original = await manifests.ofStore(a.host, url)
  const differencesOf = async ({ host }: ReplicaServer) => listDifferences(original, await manifests.ofStore(host, url))

  await context.test('every table is counted', async () => {
    const { tables, hasRunOwnJobs } = await compareStores(original, original)
    const counts = Object.fromEntries(tables.map(({ name, before }) => [name, before]))
    assert.deepEqual(counts, { digits: 10, ledger: 10, notes: 0, orders: 20_000, 'other.odd `one': 2 })
    assert.equal(hasRunOwnJobs, undefined)
  })

  await context.test('a replica is equal, but a replicated event must be enabled after the promotion', async () => {
    assert.deepEqual(await differencesOf(b), [])
    await pair.promote(b)
    assert.deepEqual(await differencesOf(b), ['later: status of the event later changed'])
  })

  await context.test("firedrill's dump is equal on a new server", async () => {
    await pair.startEmpty(b)
    await runScript(b, replication.dumps!.script(loginTo(a), '/tmp/all.sql'))
    await runCommand(b, replication.dumps!.restoration(loginTo(b), '/tmp/all.sql'))
    assert.deepEqual(await differencesOf(b), [])
  })

  const restore = (options: string, edit: string) =>
    shell(
      b,
      'dump -h "$0" --add-drop-database --databases app other $2 | sed -E "$3" | client -h "$1"',
      a.host,
      b.host,
      options,
      edit,
    )
  await context.test('a plain dump is equal', async () => {
    await restore('--routines --events', '')
    assert.deepEqual(await differencesOf(b), [])
  })

  await context.test('each omission of a dump is named', async () => {
    await restore(
      '--skip-triggers --ignore-table=app.revenue --ignore-table=app.digits --skip-extended-insert',
      '/^INSERT INTO .ledger/d; /^INSERT INTO .orders. VALUES .[0-9]{3,},/d',
    )
    await sql(b, 'REVOKE SELECT (total) ON orders FROM reports')
    assert.deepEqual(await differencesOf(b), [
      'digits: 10 -10 +0 = null',
      'ledger: 10 -10 +0 = 0',
      'orders: 20000 -19901 +0 = 99',
      'delete_note: procedure delete_note missing',
      'later: event later missing',
      'ledger: trigger rounded on ledger missing',
      'nightly: event nightly missing',
      'reports: set of grants to the account reports@% changed',
      'revenue: view revenue missing',
    ])
  })

  await context.test('each change of a script is named', async () => {
    await sql(
      a,
      `UPDATE orders SET total = 0 WHERE id = 15000; INSERT ledger SELECT * FROM ledger;
      UPDATE other.\`odd \`\`one\` SET body = 'NULL' WHERE body IS NULL;
      ALTER TABLE orders ALTER total DROP DEFAULT, DROP INDEX by_total; ALTER TABLE notes AUTO_INCREMENT = 50`,
    )
    assert.deepEqual(await differencesOf(a), [
      'ledger: 10 -0 +10 = 20',
      'orders: 20000 -1 +1 = 20000',
      'other.odd `one: 2 -1 +1 = 2',
      'orders: definition of orders changed',
      'orders: index by_total on orders missing',
    ])
  })

  await context.test("a run of the server's own event is reported", async () => {
    await sql(
      a,
      'CREATE EVENT tick ON SCHEDULE EVERY 1 SECOND DO INSERT notes VALUES (); SET GLOBAL event_scheduler = 1',
    )
    await eventually('the event', () => sql(a, 'SELECT id FROM notes LIMIT 1').then(Boolean))
    assert.equal((await compareStores(original, await manifests.ofStore(a.host, url))).hasRunOwnJobs, true)
  })

  await context.test('two equal counters differ once they are spread', async () => {
    await sql(a, 'CREATE TABLE issues (id int AUTO_INCREMENT KEY); CREATE TABLE `my files` (id serial)')
    await spreadCounters(a)
    await sql(a, 'INSERT INTO issues VALUES (); INSERT INTO `my files` VALUES ()')
    const distance = 'SELECT ABS(issues.id - CAST(files.id AS SIGNED)) FROM issues, `my files` files'
    assert.ok(Number(/\d+$/.exec((await sql(a, distance)).trim())?.[0]) >= 1000)
  })

  await context.test('an account that cannot see everything is an error', async () => {
    await assert.rejects(manifests.ofStore(a.host, url.replace('root', 'app')), /account app, which needs SELECT/)
    await assert.rejects(manifests.ofStore(a.host, 'mysql://root:wrong@db/app'), /Access denied for user 'root'/)
  })
})
