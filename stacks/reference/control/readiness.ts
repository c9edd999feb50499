// A world is ready when it is healthy and accepts a write from every client area. Docker health checks are not used.
import { randomUUID } from 'node:crypto'
import { areasOf } from '#protocol/layout.ts'
import { type DataSetView, type ReferenceWorld, unmetConditionsAcrossDataSets } from './data-set-view.ts'
import { orderReply } from '#protocol/reference/order.ts'
import type { Area } from '#protocol/sites.ts'
import { portsOf } from '#protocol/reference/data-set.ts'
import { readinessCustomer } from '#protocol/reference/own-customers.ts'
import { messageOf } from '#runtime/message-of.ts'
import { waitUntil } from '#runtime/wait.ts'
import type { ReadyOptions } from '#world/deployment.ts'
import { checkAppContract } from './app-contract.ts'
import { currentPrimary, unmetHealthConditions } from './conditions.ts'
import { sendViaGateway } from '#world/site-http.ts'
import { tryFailback } from './step-home.ts'
import { readControllersView, readWorldView } from './view-world.ts'

const writeTimeoutMs = 2500
/** Timeout per region, counting at least three. A slow machine needs half of it to start all containers. */
const readyWithinMs = 60_000

/**
 * A new world also fails back, since another region becomes primary if home starts late.
 * @throws Error with the unmet conditions on timeout, or if the app violates its contract; Interrupted
 */
export async function waitUntilWorldReady(world: ReferenceWorld, options: ReadyOptions): Promise<void> {
  const { isNew, signal, note } = options
  if (isNew && world.topology.app !== null) await checkAppContract(world, signal)
  const withinMs = readyWithinMs * Math.max(3, world.topology.regions.length)
  const missing = await waitUntil(
    () => unmetConditionsAcrossDataSets(world, (view) => missingForUse(view, isNew)),
    withinMs,
    signal,
    note,
  )
  if (missing.length > 0) throw new Error(`not ready after ${withinMs / 1000} s: ${missing.join('; ')}`)
}

async function missingForUse(view: DataSetView, isNew: boolean): Promise<readonly string[]> {
  // A full check is twenty requests, which would slow down the processes that are still starting.
  if (currentPrimary(await readControllersView(view)) === null) return ['no epoch is active']
  const missing = isNew ? await tryFailback(view) : unmetHealthConditions(await readWorldView(view))
  if (missing.length > 0) return missing
  const writes = await Promise.allSettled(areasOf(view.topology).map((area) => placeOrder(view, area)))
  return writes.flatMap((write) => (write.status === 'rejected' ? [messageOf(write.reason)] : []))
}

async function placeOrder(view: DataSetView, area: Area): Promise<void> {
  const host = `glb.${area}`
  const { status, body } = await sendViaGateway(view.world.gateway.tunnels, {
    name: host,
    authority: `${host}:${portsOf(view.dataSet).glb}`,
    method: 'POST',
    path: '/orders',
    headers: { 'idempotency-key': `readiness-${randomUUID()}` },
    body: { customer: readinessCustomer, item: 'probe', quantity: 1 },
    timeoutMs: writeTimeoutMs,
  })
  if (status !== 201) throw new Error(`a write through ${host} returned ${status}: ${body.slice(0, 100)}`)
  orderReply.parse(JSON.parse(body))
}
