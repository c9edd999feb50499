// When a world is ready for use: it is healthy, and takes a write from every client area. Docker's health checks have no part in it.
import { randomUUID } from 'node:crypto'
import { areasOf } from '#protocol/layout.ts'
import { missingInEach } from './by-data-set.ts'
import { orderReply } from '#protocol/order.ts'
import type { Area } from '#protocol/sites.ts'
import { portsOf } from '#protocol/data-set.ts'
import { readinessCustomer } from '#protocol/own-customers.ts'
import { messageOf } from '#runtime/message-of.ts'
import { until } from '#runtime/wait.ts'
import type { RunningWorld } from '../running-world.ts'
import { expectContract } from './app-contract.ts'
import { currentPrimary, missingForHealthy } from './conditions.ts'
import { send } from './site-http.ts'
import { stepHome } from './step-home.ts'
import { viewControllers, viewWorld } from './view-world.ts'

const writeTimeoutMs = 2500
/** For each region, of which there may be fewer than three. A slow machine needs half of it to start all containers. */
const readyWithinMs = 60_000

export interface ReadyOptions {
  /** Of a new world: its app is tried out, and each primary is moved home. Another region takes the role if home starts late. */
  readonly isNew: boolean
  readonly signal: AbortSignal
  /** Is told what is missing. */
  readonly note?: (text: string) => void
}

/** @throws Error with all that is missing if the world is not ready in time, or with what its app does wrong; Interrupted */
export async function untilReady(world: RunningWorld, options: ReadyOptions): Promise<void> {
  const { isNew, signal, note } = options
  if (isNew && world.topology.app !== null) await expectContract(world, signal)
  const withinMs = readyWithinMs * Math.max(3, world.topology.regions.length)
  const missing = await until(() => missingInEach(world, (view) => missingForUse(view, isNew)), withinMs, signal, note)
  if (missing.length > 0) throw new Error(`not ready after ${withinMs / 1000} s: ${missing.join('; ')}`)
}

async function missingForUse(world: RunningWorld, isNew: boolean): Promise<readonly string[]> {
  // A full check is twenty requests, which would slow down the processes that are still starting.
  if (currentPrimary(await viewControllers(world)) === null) return ['no epoch is active']
  const missing = isNew ? await stepHome(world) : missingForHealthy(await viewWorld(world))
  if (missing.length > 0) return missing
  const writes = await Promise.allSettled(areasOf(world.topology).map((area) => placeOrder(world, area)))
  return writes.flatMap((write) => (write.status === 'rejected' ? [messageOf(write.reason)] : []))
}

async function placeOrder(world: RunningWorld, area: Area): Promise<void> {
  const host = `glb.${area}`
  const { status, body } = await send(world.gateway.tunnels, {
    name: host,
    authority: `${host}:${portsOf(world.dataSet).glb}`,
    method: 'POST',
    path: '/orders',
    headers: { 'idempotency-key': `readiness-${randomUUID()}` },
    body: { customer: readinessCustomer, item: 'probe', quantity: 1 },
    timeoutMs: writeTimeoutMs,
  })
  if (status !== 201) throw new Error(`a write through ${host} was answered ${status}: ${body.slice(0, 100)}`)
  orderReply.parse(JSON.parse(body))
}
