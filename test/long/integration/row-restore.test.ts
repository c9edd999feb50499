// Copies lost rows between two real databases. A copy of the database stands in for the restored instance.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { copyLostRows } from '#orchestrator/agent/row-restore.ts'
import { PostgresContainer } from '#test/rigs/bus-rig.ts'

const postgres = await PostgresContainer.run()
after(() => postgres[Symbol.asyncDispose]())
await postgres.startVoter()
await postgres.sql(`SELECT firedrill.begin_write();
  INSERT INTO orders (idempotency_key, customer, item, quantity) SELECT n, 'user-' || n, 'lamp', n FROM generate_series(1, 6) n;
  INSERT INTO outbox (order_id, payload) SELECT id, '{}' FROM orders WHERE quantity <= 2;
  INSERT INTO attachments (order_id, sha256) SELECT id, 'abc' FROM orders;
  SELECT write_items('first', 'cart', 'put', '[[1, 9007199254740993], [2, 5]]');
  CREATE TABLE "Ada's notes" (a int, "b c" int, body json, twice int GENERATED ALWAYS AS (a * 2) STORED, PRIMARY KEY (a, "b c"));
  INSERT INTO "Ada's notes" VALUES (1, 2, '{"x": 1}'), (1, 3, NULL)`)

async function query(database: string, sql: string): Promise<unknown> {
  const session = await postgres.open('test', 'agent', database)
  const { rows } = await session.query(sql).finally(() => session.close())
  return Object.values(rows[0] ?? {})[0]
}

async function damage(sql: string): Promise<void> {
  await query('postgres', 'DROP DATABASE IF EXISTS damaged (FORCE)')
  await query('postgres', 'CREATE DATABASE damaged TEMPLATE firedrill')
  await query('damaged', `SELECT firedrill.begin_write(); ${sql}`)
}

async function restore(tables: string[] = [], droppedColumns = false): ReturnType<typeof copyLostRows> {
  using open = new DisposableStack()
  const source = open.adopt(await postgres.open('test', 'agent'), (each) => each.close())
  const primary = open.adopt(await postgres.open('test', 'agent', 'damaged'), (each) => each.close())
  return await copyLostRows(source, primary, { tables, droppedColumns })
}

async function assertRestored(relation: string): Promise<void> {
  const sql = `SELECT jsonb_agg(t ORDER BY to_jsonb(t))::text FROM ${relation} t`
  assert.equal(await query('damaged', sql), await query('firedrill', sql))
}

void test('truncated tables and undelivered events are restored exactly, and only once', async () => {
  const tables = ['orders', 'attachments', 'items', 'item_writes', `"Ada's notes"`]
  await damage(`TRUNCATE outbox, ${tables.join()} RESTART IDENTITY`)
  const [first, second] = [await restore(), await restore()]
  assert.deepEqual([first.events, ...first.tables.map(({ restored }) => restored)], [2, 6, 6, 2, 1, 2])
  assert.deepEqual([second.events, ...second.tables.map(({ present }) => present)], [0, 6, 6, 2, 1, 2])
  for (const each of [...tables, '(SELECT event_id FROM outbox)', 'pg_extension']) await assertRestored(each)
  await query('damaged', `SELECT write_items('second', 'cart', 'put', '[[3, 1]]')`)
})

void test('every row is restored, present, moved or listed as a conflict', async () => {
  await damage(`INSERT INTO firedrill.moved_orders SELECT id, customer FROM orders WHERE quantity = 1;
    INSERT INTO firedrill.homes VALUES ('user-2', 1, 'west', 'away');
    DELETE FROM orders WHERE quantity <= 4;
    INSERT INTO orders (idempotency_key, customer, item, quantity) VALUES ('3', 'other', 'desk', 1);
    UPDATE orders SET item = 'desk' WHERE quantity = 5;
    UPDATE orders SET touched_at = now()`)
  const { conflicts, ...counts } = (await restore(['orders'])).tables[0] ?? assert.fail()
  assert.deepEqual(counts, { table: 'orders', restored: 1, present: 1, moved: 1, conflicting: 3 })
  const listed = conflicts.map(({ reason, row }) => `${/user-\d/.exec(row)?.[0]} ${reason}`).sort()
  assert.match(listed.join(), /user-2 its user has moved.*,user-3 .*same unique key,user-5 .*differs in item$/)
})

void test('columns may have been added, renamed or converted', async () => {
  await damage(`DELETE FROM orders WHERE quantity > 1; ALTER TABLE orders RENAME item TO product;
    ALTER TABLE orders ADD paid boolean NOT NULL DEFAULT true, ALTER quantity TYPE numeric(5, 2)`)
  const { tables, errors } = await restore()
  assert.deepEqual([tables[0]?.restored, tables[0]?.present, errors], [5, 1, []])
  assert.equal(await query('damaged', `SELECT count(*) FROM orders WHERE paid AND product = 'lamp'`), '6')
})

void test('a dropped column is reported, and restored with its definition on request', async () => {
  await damage('ALTER TABLE orders DROP item, DROP touched_at; DELETE FROM orders WHERE quantity = 1')
  assert.match((await restore()).errors.join(), /orders.item was dropped.*--dropped-columns/)
  assert.deepEqual((await restore([], true)).columns, ['orders.item', 'orders.touched_at'])
  await assertRestored('orders')
  await assertRestored(
    `(SELECT attname, attnotnull, atthasdef, attacl FROM pg_attribute WHERE attrelid = 'orders'::regclass AND NOT attisdropped)`,
  )
})

void test('tables that cannot be restored are reported', async () => {
  await damage('DROP TABLE attachments; ALTER TABLE items DROP CONSTRAINT items_pkey')
  assert.match((await restore()).errors.join(), /attachments no longer exists.*items has no primary key/)
  await assert.rejects(restore(['order']), /table order did not exist at the target; use orders, /)
})

void test('a failure in one table rolls back all tables', async () => {
  await damage('TRUNCATE orders, items; ALTER TABLE items ADD owner text NOT NULL')
  await assert.rejects(restore(), /rolled back: null value in column "owner"/)
  assert.equal(await query('damaged', 'SELECT count(*) FROM orders'), '0')
})
