// The world of the `faults` folders. It meets the requirements of every fault kind.
import assert from 'node:assert/strict'
import { currentPrimary } from '#shipped-stacks/reference/control/conditions.ts'
import { readControllersView } from '#shipped-stacks/reference/control/view-world.ts'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { eventually } from './rig.ts'
import { acquireSharedWorld } from './take-world.ts'

export function acquireFaultWorld(): Promise<DockerWorld> {
  const settings = ['steering=dns', 'backups=true', 'attachments=true', 'disks=512MiB']
  return acquireSharedWorld(...settings.flatMap((setting) => ['--set', setting]))
}

/** Waits, because a move completes when the new primary accepts writes, which can be before etcd has recorded it. */
export function primaryOf(world: DockerWorld): Promise<Region> {
  return eventually('a primary', async () => currentPrimary(await readControllersView(ordersView(asReference(world)))))
}

/** Runs SQL as the superuser in one transaction, and returns its output. */
export async function runOnPrimary(world: DockerWorld, sql: string): Promise<string> {
  const psql = 'psql -X -q -A -t -h /var/run/postgresql -U agent -d firedrill -c'.split(' ')
  const { exitCode, stdout, stderr } = await world.exec({ site: await primaryOf(world), service: 'postgres' }, [
    ...psql,
    sql,
  ])
  assert.equal(exitCode, 0, stderr)
  return stdout.trim()
}

/** Inserts 50 orders with their events. */
export async function insertOrders(world: DockerWorld, customer: string): Promise<void> {
  await runOnPrimary(
    world,
    `SELECT firedrill.begin_write(); WITH placed AS (
      INSERT INTO orders (idempotency_key, customer, item, quantity)
      SELECT '${customer}-key-' || n, '${customer}', 'lamp', 1 FROM generate_series(1, 50) n
      RETURNING id, customer, item, quantity, region, epoch, created_at AS "createdAt"
    ) INSERT INTO outbox (order_id, payload) SELECT id, to_jsonb(placed) FROM placed`,
  )
}

/** @throws AssertionError if there are no orders */
export async function checksumOrders(world: DockerWorld): Promise<string> {
  const checksum = await runOnPrimary(
    world,
    `SELECT md5(string_agg(to_jsonb(orders)::text, '' ORDER BY id)) FROM orders`,
  )
  assert.notEqual(checksum, '', 'there are no orders')
  return checksum
}
