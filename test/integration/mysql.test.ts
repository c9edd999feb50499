// Tests the MySQL driver and the statements of the emulated failover against a real server.
import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, test } from 'node:test'
import { startMysqlServer } from '#test/rigs/mysql-server.ts'
import { eventually } from '#test/rigs/rig.ts'
import { assertRefused, assertSeparateRuns, startRun } from '#test/rigs/secured-server.ts'
import { Attempt, invokeWith } from '#drivers/attempt.ts'
import type { DatabaseConnection } from '#drivers/database.ts'
import { loadMember, loadUrl } from '#containers/client/create-driver.ts'
import { KeyTables } from '#containers/client/table-search.ts'
import { openSession } from '#containers/client/failover-routes.ts'
import { connectMysql } from '#databases/mysql/driver.ts'
import { explainTlsError } from '#drivers/tls.ts'
import { formatKey, newKeyPrefix } from '#util/keys.ts'

const server = await startMysqlServer()
const { sql, folder } = server
const links: DatabaseConnection[] = []
const attempt = () => new Attempt(60_000)
after(() => server[Symbol.asyncDispose]())
beforeEach(() => sql('SET GLOBAL read_only = 0; DROP TABLE IF EXISTS firedrill_set, firedrill_items'))
afterEach(() => links.splice(0).forEach((link) => link.close()))

async function open(text = server.url()) {
  const url = loadUrl(text)
  const link = connectMysql(url, url.hosts[0]!)
  links.push(link)
  await link.open!().catch((error: Error) => Promise.reject(explainTlsError(error)))
  return link
}

async function add(link: DatabaseConnection, key: string, timeoutMs = 60_000) {
  const invoke = invokeWith({ add: (_write, addAttempt) => link.add(key, 7, addAttempt) })
  return (await invoke({ kind: 'write', type: 'add', key, value: 7, seq: 0 }, timeoutMs)).outcome
}

const createUser = (name: string, grants: string, options = '') =>
  sql(`CREATE USER ${name} IDENTIFIED BY '${server.password}' ${options}; GRANT ${grants} ON app.* TO ${name}`)
const storedKeys = () => sql('SELECT `key` FROM firedrill_set ORDER BY 1')

test('writes are committed although the server disables autocommit, and a dropped table has no keys', async () => {
  const link = await open()
  await link.setup!(attempt())
  assert.deepEqual(await Promise.all([add(link, 'a'), add(link, 'b')]), ['ok', 'ok'])
  assert.deepEqual(await storedKeys(), ['a', 'b'])
  assert.deepEqual(await link.find(['a', 'B'], attempt()), [['a', '7']])
  await sql('DROP TABLE firedrill_set')
  assert.deepEqual([await link.find(['a'], attempt()), await add(link, 'c')], [[], 'failed'])
  assert.equal((await link.ping(attempt())).node, `${(await sql('SELECT @@hostname'))[0]}:3306`)
})

test('a global sql_select_limit does not hide stored keys', async (context) => {
  await sql('SET GLOBAL sql_select_limit = 1')
  context.after(() => sql('SET GLOBAL sql_select_limit = DEFAULT'))
  const link = await open()
  await link.setup!(attempt())
  for (const key of ['a', 'b']) await add(link, key)
  assert.equal((await link.find(['a', 'b'], attempt())).length, 2)
})

test('items report the values that they replace', async () => {
  const link = await open()
  await link.setup!(attempt())
  const items = link.items!('k')
  const replaced = []
  for (const value of [0, 2 ** 52, 5, 5, 5]) replaced.push((await items.put(attempt(), [0, value])).replaced)
  assert.deepEqual(replaced, [[], [0], [2 ** 52], [5], [5]])
  await items.increase(attempt(), [
    [1, 8],
    [0, -8],
  ])
  await items.delete(attempt(), 1)
  assert.deepEqual((await items.read(attempt(), false)).items, [[0, -3]])
})

test('a blocked write is unknown, and one that waits behind it is never sent', async () => {
  const link = await open()
  await link.setup!(attempt())
  await sql('LOCK TABLES firedrill_set WRITE')
  const outcomes = await Promise.all([add(link, 'blocked', 1000), add(link, 'waiting', 1000)])
  await sql('UNLOCK TABLES')
  await link.ping(attempt())
  assert.deepEqual([outcomes, await storedKeys()], [['unknown', 'failed'], ['blocked']])
})

test('an administrator does not write to a read-only server', async () => {
  await createUser('reader', 'SELECT')
  const [link, reader] = [await open(), await open(server.url('reader'))]
  await link.setup!(attempt())
  assert.equal((await reader.status(attempt())).role, 'primary')
  await sql('SET GLOBAL read_only = 1')
  assert.deepEqual(await reader.status(attempt()), { role: 'standby', acceptsWrites: false, problem: null })
  assert.match(String((await link.status(attempt())).problem), /not replicating/)
  assert.deepEqual([await add(link, 'errant'), await storedKeys()], ['failed', []])
})

test('TLS verifies the CA and the address, and presents a client certificate', async () => {
  await createUser('certified', 'SELECT', 'REQUIRE X509')
  await createUser('encrypted', 'SELECT', 'REQUIRE SSL')
  const trusting = server.url('certified', `sslrootcert=${folder}/own.crt`)
  const complete = `${trusting}&sslcert=${folder}/own.crt&sslkey=${folder}/own.key`
  const renamed = complete.replace('127.0.0.1', 'localhost')
  for (const url of [complete, `${renamed}&ssl-mode=VERIFY_CA`, server.url('encrypted')]) await open(url)
  await createUser('unencrypted', 'SELECT')
  await open(server.url('unencrypted', 'sslmode=disable&allowPublicKeyRetrieval=true'))
  await assert.rejects(open(renamed), /another name/)
  await assert.rejects(open(trusting), /client certificate/)
  await assert.rejects(open(server.url('root', 'sslmode=verify-full')), /not trusted/)
  await assert.rejects(open(server.url().replace(server.password, 'wrong')), /user and password/)
})

test('runs remove only their own rows, and a foreign table is untouched', async () => {
  await assertSeparateRuns(server.url())
  assert.deepEqual(await sql('SHOW TABLES'), [])
  await sql("CREATE TABLE firedrill_set SELECT 'theirs' AS `key`")
  using refused = await startRun(server.url())
  assert.match(refused.problem?.message ?? '', /does not belong to firedrill/)
  await refused.tearDown(true)
  assert.deepEqual([await sql('SHOW TABLES'), await storedKeys()], [['firedrill_set'], ['theirs']])
})

test('a missing grant is named before anything is created', async () => {
  const grants = ['SELECT', 'INSERT', 'DELETE', 'CREATE']
  for (const missing of grants) {
    await createUser(`no_${missing}`, grants.filter((grant) => grant !== missing).join())
    await sql(`GRANT REPLICATION CLIENT /*M! , REPLICA MONITOR */ ON *.* TO no_${missing}`)
    await assertRefused(server.url(`no_${missing}`), new RegExp(`grant the account .*${missing}`))
    assert.deepEqual(await sql('SHOW TABLES'), [])
  }
})

test('the search counts the rows that refer to a key, and the statistics show new rows at once', async (context) => {
  const prefix = newKeyPrefix()
  const [first, second] = [formatKey(prefix, 0, 1), formatKey(prefix, 0, 2)]
  await sql(`CREATE TABLE orders (id int PRIMARY KEY, shop int, code binary(2), body text, UNIQUE (shop, code),
      previous int, FOREIGN KEY (previous) REFERENCES orders (id));
    CREATE TABLE \`lines\` (id int, FOREIGN KEY (id) REFERENCES orders (id));
    CREATE TABLE parcels (shop int, code binary(2), FOREIGN KEY (shop, code) REFERENCES orders (shop, code));
    CREATE TABLE accepted (id int, FOREIGN KEY (id) REFERENCES orders (id))`)
  context.after(() => sql('DROP TABLE `lines`, parcels, accepted, orders'))
  const tables = new KeyTables({ urls: { db: server.url() }, ignored: ['accepted'] }, loadMember)
  const countLines = async () => (await tables.countRows()).find(({ name }) => name === 'lines')?.count
  assert.equal(await countLines(), 0)
  await sql(`INSERT INTO orders
      VALUES (1, 7, x'00ff', '${first}', NULL), (2, 7, x'00fe', '${second}', 1), (3, 8, x'00ff', '', NULL);
    INSERT INTO \`lines\` VALUES (1), (1), (2), (3); INSERT INTO parcels VALUES (7, x'00ff'), (8, x'00ff');
    INSERT INTO accepted VALUES (1)`)
  const found = await tables.read({ prefixes: [prefix], isPoll: false })
  assert.deepEqual(Object.fromEntries(found.map(({ name, rows, isChild }) => [name, [rows, isChild]])), {
    orders: [{ [first]: 1, [second]: 1 }, undefined],
    lines: [{ [first]: 2, [second]: 1 }, true],
    parcels: [{ [first]: 1 }, true],
  })
  assert.equal(await countLines(), 4)
})

// This test is last, because it ends all sessions.
test('an emulated demotion keeps the sessions from its downtime read-only, reports its limits, and ends despite an open transaction', async () => {
  const session = (user?: string) => openSession(loadUrl(server.url(user)), loadUrl(server.url()).hosts[0]!, attempt())
  await createUser('plain', 'ALL')
  const plain = await session('plain')
  assert.equal(await plain.canWrite(attempt()), true)
  await assert.rejects(plain.check!(attempt()), /privilege/)
  await sql('CREATE TABLE `a b` SELECT 1 AS n')
  const [canary, admin] = [await session(), await session()]
  await admin.demote!(attempt())
  const asApp = await server.connect('plain')
  const doubts = () => admin.readDemotionDoubts!(attempt())
  assert.deepEqual(await asApp('SELECT @@read_only'), ['1'])
  await assert.rejects(asApp('DELETE FROM `a b`'), /read-only option/)
  await admin.promote!(attempt())
  await assert.rejects(asApp('DELETE FROM `a b`'), /read-only option/)
  await asApp('SELECT @@session.transaction_read_only, 1 AS read_only')
  assert.deepEqual(await doubts(), { exemptAccount: undefined, hasUntrueRole: false })
  await asApp('select @@GLOBAL.read_only')
  assert.deepEqual(await doubts(), { exemptAccount: undefined, hasUntrueRole: true })
  for (const write of ['INSERT IGNORE `a b` VALUES (2)', 'UPDATE `a b` SET n = 2', 'BEGIN; DELETE FROM `a b`'])
    await assert.rejects(sql(write), { errno: 1290 })
  assert.deepEqual(await sql('SELECT n FROM `a b`'), ['1'])
  assert.equal((await doubts()).exemptAccount, 'root')
  assert.deepEqual([await canary.canWrite(attempt()), await (await session()).canWrite(attempt())], [false, true])

  await admin.restore!(attempt())
  await eventually('the disconnection', async () => canary.link.isClosed!())
  const fresh = await server.connect()
  await admin.restore!(attempt())
  assert.deepEqual(await fresh('SELECT @@read_only, @@general_log, @@log_output'), ['0', '0', 'FILE'])
  assert.deepEqual([await fresh('SHOW TRIGGERS'), await fresh("SHOW DATABASES LIKE 'firedrill%'")], [[], []])
})
