// Acts on a managed store through the load client of its region, which has the administrator's password.
import { z } from 'zod'
import { type Durability, durability } from '#schema/faults/crash.ts'
import { type AdminAction, adminProblem, type ProbedConnection, probeReply } from '#schema/faults/database-failover.ts'
import { EnvironmentError } from '#util/errors.ts'
import type { ComposeWorld } from './health.ts'
import { failoverOf, type ManagedStore } from './topology.ts'

const post = { method: 'POST', timeoutMs: 15_000 } as const
/**
 * The timeout of each action. The time for copying a database, or for changing each of its tables, grows with its size.
 */
const adminTimeoutsMs: Record<AdminAction, number> = {
  release: 10_000,
  disconnect: 10_000,
  check: 10_000,
  startStandby: 120_000,
  demote: 60_000,
  promote: 10_000,
  restore: 60_000,
  flush: 60_000,
}
const probeTimeoutMs = 5000

type AdminRequest = Readonly<{ timeoutMs?: number; [name: string]: unknown }>

export function requestAsAdmin<Reply>(
  world: ComposeWorld,
  store: ManagedStore,
  route: string,
  body: AdminRequest,
  shape: z.ZodType<Reply>,
) {
  const timeoutMs = post.timeoutMs + (body.timeoutMs ?? 0)
  const call = {
    ...post,
    timeoutMs,
    path: `/stores/${store.service}/${route}`,
    body,
    reply: z.union([adminProblem, shape]),
  }
  return world.gateway.control(`client.${store.site}`, call)
}

/** Like `requestAsAdmin`. @throws EnvironmentError if the server did not execute a statement */
export async function requireAsAdmin<Reply extends object>(
  world: ComposeWorld,
  store: ManagedStore,
  route: string,
  body: AdminRequest,
  shape: z.ZodType<Reply>,
): Promise<Reply> {
  const reply = await requestAsAdmin(world, store, route, body, shape)
  if (!('problem' in reply)) return reply
  const advice =
    failoverOf(store)?.advise?.(reply.problem) ??
    'Name a superuser in its URL in the topology, with ${FIREDRILL_ADMIN_PASSWORD} if its password is random; the app can keep its own user'
  const asAccount = reply.account === undefined ? '' : ` for the account ${reply.account}`
  throw new EnvironmentError(
    `${store.service} did not execute a statement of the emulated failover${asAccount} (${reply.problem}). ${advice}`,
  )
}

/**
 * Performs an action as the store's administrator. Does nothing to a store without a driver. @throws EnvironmentError
 */
export async function administer(world: ComposeWorld, store: ManagedStore, action: AdminAction): Promise<void> {
  if (failoverOf(store) === undefined) return
  await requireAsAdmin(world, store, 'admin', { action, timeoutMs: adminTimeoutsMs[action] }, z.object({}))
}

/** Reads the store's durability settings, which are unknown for a store without a driver. @throws EnvironmentError */
export async function readDurability(world: ComposeWorld, store: ManagedStore): Promise<Durability> {
  if (failoverOf(store) === undefined) return { lossySettings: [] }
  return requireAsAdmin(world, store, 'durability', {}, durability)
}

export function probe(
  world: ComposeWorld,
  store: ManagedStore,
  connection: ProbedConnection,
  timeoutMs = probeTimeoutMs,
) {
  const call = { ...post, path: `/stores/${store.service}/probe`, body: { connection, timeoutMs }, reply: probeReply }
  return world.gateway.control(`client.${store.site}`, call)
}
