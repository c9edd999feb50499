// The world of the `faults` folders. It meets the requirements of every fault kind.
import assert from 'node:assert/strict'
import { primaryOf, runSql } from '#shipped-stacks/reference/control/backups.ts'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { acquireSharedWorld } from './take-world.ts'

export function acquireFaultWorld(): Promise<DockerWorld> {
  const settings = ['steering=dns', 'backups=true', 'attachments=true', 'disks=512MiB']
  return acquireSharedWorld(...settings.flatMap((setting) => ['--set', setting]))
}

export async function runOnPrimary(world: DockerWorld, sql: string): Promise<string> {
  const view = ordersView(asReference(world))
  return runSql(view, await primaryOf(view), sql)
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
