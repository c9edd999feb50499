// `backup restore` around planned moves, with a store down, and interrupted.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { after, test } from 'node:test'
import { rowRestoreReply, type RowRestoreReply } from '#services/shared/reference/point-in-time.ts'
import { primaryOf, runSql } from '#shipped-stacks/reference/control/backups.ts'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { pendingRestores, queryRestored, restoreRows } from '#shipped-stacks/reference/control/restore.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { cliEntryPoint, firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import { acquireSharedWorld, releaseSharedWorld, sharedWorldName } from '#test/rigs/take-world.ts'
import { tryFault, waitUntilHealthy } from '#test/rigs/try-fault.ts'

after(releaseSharedWorld)
const world = await acquireSharedWorld('--set', 'backups=true', '--set', 'disks=1GiB')
const view = ordersView(asReference(world))
const run = (...argv: string[]) => firedrill(...argv, '--world', sharedWorldName)
const sql = async (text: string): Promise<string> => runSql(view, await primaryOf(view), text)
const adasOrders = `orders WHERE customer = 'Ada'`
const countSql = `SELECT count(*) FROM ${adasOrders}`

async function succeed(...argv: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await run(...argv)
  assert.equal(exitCode, 0, stdout + stderr)
  return stdout
}

async function restore(target: string): Promise<RowRestoreReply & { readonly restored: number | undefined }> {
  const reply = rowRestoreReply.parse(JSON.parse(await succeed('backup', 'restore', '--json', '--before', target)))
  return { ...reply, restored: reply.tables.find(({ table }) => table === 'orders')?.restored }
}

/** Returns the value of `expression` just before the commit. */
const deleteOrders = (expression: string): Promise<string> =>
  runSql(view, a, `SET timezone = 'Asia/Kolkata'; DELETE FROM ${adasOrders}; SELECT ${expression}`)

async function assertNoInstance(): Promise<void> {
  const script = 'ls /var/lib/firedrill/postgres; cat /proc/[0-9]*/cmdline'
  assert.doesNotMatch(
    (await world.exec({ site: a, service: 'postgres' }, ['sh', '-c', script])).stdout,
    /point-in-time/,
  )
}

await sql(`SELECT firedrill.begin_write(); WITH placed AS (
  INSERT INTO orders (idempotency_key, customer, item, quantity) SELECT 'key-' || n, 'Ada', 'lamp', 1 FROM generate_series(1, 50) n
  RETURNING id, customer, item, quantity, region, epoch, created_at AS "createdAt"
) INSERT INTO outbox (order_id, payload) SELECT id, to_jsonb(placed) FROM placed`)

void test('bad-delete and bad-deploy are healed directly after a switchover', async (context) => {
  await succeed('switchover', '--to', b)
  for (const kind of ['bad-delete', 'bad-deploy'] as const) {
    await tryFault(world, { kind, options: { target: 'table orders' } }, context)
    assert.equal(await sql(`${countSql} AND item = 'lamp'`), '50')
  }
})

void test('a delete in the first moment after a failback is restored, as are the moments before it', async () => {
  await waitUntilHealthy(world)
  const [time] = await Promise.all([
    eventually('a to accept the delete', () => deleteOrders('clock_timestamp()').catch(() => null)),
    succeed('failback'),
  ])
  assert.equal((await restore(time)).restored, 50)
  for (const seconds of [0.3, 3])
    await restore(await sql(`SELECT max(taken_at) - interval '${seconds} s' FROM firedrill.epoch`))
  assert.equal(await sql(countSql), '50')
})

void test('latest and the current time include the last commit, and a transaction ID excludes it', async () => {
  const xid = await deleteOrders('pg_current_xact_id()')
  for (const target of ['latest', await sql('SELECT now()')]) assert.equal((await restore(target)).restored, 0)
  assert.equal((await restore(xid)).restored, 50)
})

void test('a target out of reach is refused in one line, with a target that works', async () => {
  for (const target of ['2001-01-01T00:00:00Z', 'FF/0']) {
    const { exitCode, stderr } = await run('backup', 'restore', '--before', target)
    assert.deepEqual([exitCode, stderr.trim().split('\n').length], [3, 1], stderr)
    await assertNoInstance()
    await restore(/--before ([\w/]+)/.exec(stderr)?.[1] ?? stderr)
  }
})

void test("another store is used while the primary's is down", async () => {
  const lsn = await deleteOrders('pg_current_wal_insert_lsn() - 20')
  const query = { target: { kind: 'lsn', lsn }, store: c, sql: countSql } as const
  const { rows } = await eventually('the WAL to reach c', () => queryRestored(view, query).catch(() => null))
  assert.deepEqual([rows, await sql(countSql)], [[{ count: '50' }], '0'])
  const stores = [{ site: a, service: 'objects' }] as const
  await world.pause(stores)
  await using _paused = { [Symbol.asyncDispose]: () => world.unpause(stores) }
  const { restored, store, warnings } = await restore(lsn)
  assert.deepEqual([restored, store === a, warnings.length], [50, false, 1])
})

void test('a restore is shown while pending, excludes a second one, and rolls back if the CLI is killed', async () => {
  const xid = await deleteOrders('pg_current_xact_id()')
  // The orders have been inserted when the restore reaches this lock.
  const blocker = sql('LOCK items IN SHARE MODE; SELECT pg_sleep(120)').catch(() => null)
  const argv = [cliEntryPoint, 'backup', 'restore', '--before', xid, '--world', sharedWorldName]
  using cli = spawn(process.execPath, argv, { stdio: 'ignore' })
  const waiting = `SELECT 1 FROM pg_stat_activity WHERE application_name = 'agent-restore' AND wait_event_type = 'Lock'`
  await eventually('the restore to block', async () => (await sql(waiting)) === '1')
  assert.match((await run('status')).stdout, new RegExp(`restore to .*${xid}`))
  await assert.rejects(
    restoreRows(view, { target: { kind: 'latest' }, tables: [], droppedColumns: false }),
    /in progress/,
  )
  cli.kill('SIGKILL')
  await eventually('the restore to end', async () => (await pendingRestores(view)).length === 0, 10_000)
  await sql(`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'`)
  await blocker
  await assertNoInstance()
  assert.equal(await sql(countSql), '0')
  assert.equal((await restore(xid)).restored, 50)
})

void test('a changed row is listed as a conflict, with exit code 1', async (context) => {
  const xid = await sql(`UPDATE orders SET quantity = 9 WHERE idempotency_key = 'key-7' RETURNING pg_current_xact_id()`)
  const { exitCode, stdout, stderr } = await run('backup', 'restore', '--before', xid)
  context.diagnostic(stdout)
  await sql(`UPDATE orders SET quantity = 1 WHERE idempotency_key = 'key-7'`)
  assert.equal(exitCode, 1, stderr)
  assert.match(stdout, /^CONFLICT in orders: the current row differs in quantity: .*"key-7"/m)
})

void test('a restore whose primary is lost leaves no instance and can be repeated', async () => {
  const xid = await deleteOrders('pg_current_xact_id()')
  const interrupted = run('backup', 'restore', '--before', xid)
  const node = { site: a, service: 'postgres' } as const
  const exists = ['test', '-d', '/var/lib/firedrill/postgres/point-in-time']
  await eventually('the restore to start', async () => (await world.exec(node, exists)).exitCode === 0)
  await world.kill([node])
  const { exitCode, stderr } = await interrupted
  assert.equal(exitCode, 3)
  assert.match(stderr, /repeat the restore/)
  await succeed('fault', 'heal')
  await assertNoInstance()
  assert.equal((await restore(xid)).restored, 50)
})
