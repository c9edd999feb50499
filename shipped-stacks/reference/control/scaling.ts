// Provisioning requests for a planned move: scale the destination up first, and the other regions down afterwards.
import { otherRegions, valueForSite } from '#schema/topology/layout.ts'
import { isCold } from '#services/shared/reference/patterns/patterns.ts'
import { latestJobPerRegion, provisionJob, type ProvisionRequest } from '#services/shared/reference/provisioner.ts'
import type { Scaling } from '#services/shared/reference/intents.ts'
import type { Region } from '#schema/topology/sites.ts'
import { steeringOf } from '#schema/steering/settings.ts'
import { waitUntil } from '#util/wait.ts'
import { EnvironmentError } from '#util/errors.ts'
import { cacheLifetimeMs } from '#services/shared/topology-settings.ts'
import { refusalReason } from '#services/shared/reference/refusal.ts'
import type { DataSetView } from './data-set-view.ts'
import { acceptsWrites, currentEpoch, type WorldView } from './conditions.ts'
import { readIntents, withIntent } from './intents.ts'
import { hasStandbySize, readStandbyRegions } from './sizes.ts'
import { readWorldView } from './view-world.ts'
import { readProvisioner } from './device-calls.ts'

const readyWithinMs = 60_000
/** Allows for copying the whole data set over the WAN. */
const filledWithinMs = 120_000
/** Time for all steering agents to notice that a gate is not ready. */
const noticedWithinMs = 2000

/** @throws EnvironmentError with the provisioner's reason */
async function requestSize(view: DataSetView, body: ProvisionRequest): Promise<void> {
  await view.world.gateway
    .wan({ method: 'POST', path: '/provisioner/orders', body, reply: provisionJob, timeoutMs: 3000 })
    .catch((error: unknown) => {
      const problem = `region ${body.region} can't be scaled ${body.size === 'full' ? 'up' : 'down'}`
      throw new EnvironmentError(`${problem}: ${refusalReason(error)}`, { cause: error })
    })
}

/**
 * Scales a region to full size if necessary and waits until it serves requests. Does nothing if the epoch is unknown,
 * because the controllers then reject the move with a better explanation.
 * @throws EnvironmentError if the provisioner refuses, or the region does not serve in time; Interrupted
 */
export async function scaleUp(view: DataSetView, region: Region, signal = new AbortController().signal): Promise<void> {
  if (!hasStandbySize(view.topology)) return
  const { orders, broken } = await readProvisioner(view.world)
  const last = latestJobPerRegion(orders).find((order) => order.region === region)
  if (last === undefined || (last.size === 'full' && last.doneNs !== null)) return
  if (last.size === 'standby') {
    const record = currentEpoch(await readWorldView(view))
    if (record === null) return
    await requestSize(view, { region, size: 'full', epoch: record.epoch })
  }
  const poll = async (): Promise<readonly string[]> => {
    const { sizes, agents, readyForReads, unreadyStores } = await readWorldView(view)
    const hasData = valueForSite(agents, region)?.empty === false
    const serves = hasData && valueForSite(readyForReads, region) && valueForSite(unreadyStores, region).length === 0
    return [...sizes.missing, ...(serves ? [] : [`region ${region} does not serve yet`])]
  }
  const withinMs = (isCold(view.topology.pattern) ? filledWithinMs : readyWithinMs) + (broken?.delayMs ?? 0)
  const missing = await waitUntil(poll, withinMs, signal)
  if (missing.length > 0)
    throw new EnvironmentError(`region ${region} was not scaled up within ${withinMs / 1000} s: ${missing.join('; ')}`)
}

/** Scaling down a cold standby erases its disks, which are the only other copy until a backup has been replicated. */
async function untilArchived(view: DataSetView, primary: Region, signal: AbortSignal): Promise<void> {
  const poll = async (): Promise<readonly string[]> => {
    const { agents, unarchived } = await readWorldView(view)
    return valueForSite(agents, primary)?.state === 'primary'
      ? unarchived
      : [`cannot get the archive status of ${primary}`]
  }
  const missing = await waitUntil(poll, filledWithinMs, signal)
  if (missing.length > 0) throw new EnvironmentError(`no region was scaled down: ${missing.join('; ')}`)
}

/**
 * Requests standby size for all regions except the primary's, without waiting. The provisioner rejects the request if it
 * has seen a later epoch.
 * @param hasClients drain the regions first; with DNS steering, this includes the TTL
 * @throws EnvironmentError if the provisioner refuses
 */
export async function scaleDown(
  view: DataSetView,
  { primary, epoch, hasClients }: { readonly primary: Region; readonly epoch: number; readonly hasClients: boolean },
  signal = new AbortController().signal,
): Promise<void> {
  const { topology } = view
  if (!hasStandbySize(topology)) return
  if (isCold(topology.pattern)) await untilArchived(view, primary, signal)
  const drainMs = hasClients ? clientDrainMs(view) : 0
  for (const region of otherRegions(topology, primary))
    await requestSize(view, { region, size: 'standby', epoch, drainMs })
}

function clientDrainMs({ topology }: DataSetView): number {
  const check = steeringOf(topology)['health-check']
  const pollingMs = check.url === undefined ? 0 : check.fall * check.interval
  return noticedWithinMs + pollingMs + cacheLifetimeMs(topology)
}

/** Recreated containers have the limits of full size. @throws EnvironmentError if the provisioner refuses */
export async function reapplyStandbySize(view: DataSetView): Promise<void> {
  const { orders } = await readProvisioner(view.world)
  const epoch = orders.at(-1)?.epoch ?? 0
  for (const { region, size, doneNs } of latestJobPerRegion(orders))
    if (size === 'standby' && doneNs !== null) await requestSize(view, { region, size, epoch })
}

/** Runs a planned move with its scaling. If `move` throws or this process dies, the watchdog calls `recoverScaling`. */
export async function withScalingIntent(view: DataSetView, to: Region, move: () => Promise<void>): Promise<void> {
  if (!hasStandbySize(view.topology)) return move()
  const wasStandby = (await readStandbyRegions(view.world)).includes(to)
  return withIntent(view.world.gateway, { to, wasStandby }, move)
}

/**
 * Selects the regions to scale down after an unfinished move: all others if the primary has moved, and otherwise the
 * destination if the move scaled it up. Pure.
 * @param erasesDisks whether scaling down discards a region's data
 * @throws Error with the reason if scaling down is not safe yet
 */
export function planScalingRecovery(
  snapshot: WorldView,
  { to, wasStandby }: Scaling,
  erasesDisks: boolean,
): { readonly hasMoved: boolean; readonly regions: readonly Region[]; readonly epoch: number } {
  const { controllers, agents, sizes, unarchived } = snapshot
  const record = currentEpoch(snapshot)
  if (record === null || !acceptsWrites(snapshot)) throw new Error('no primary accepts writes')
  if (Object.values(controllers).some((status) => status !== null && status.move !== null))
    throw new Error('the primary is being moved')
  // The primary's region is always at full size.
  if (sizes.full.length === 0) throw new Error('the sizes of the regions are unknown')
  const hasMoved = record.primary === to
  const regions = sizes.full.filter((region) => (hasMoved ? region !== to : wasStandby && region === to))
  if (erasesDisks && regions.length > 0) {
    if (unarchived.length > 0) throw new Error(unarchived.join('; '))
    // A failover may have moved the primary. The old one exports its lost writes when it rejoins.
    const formerPrimaries = hasMoved || record.previous === to ? regions : []
    const absent = formerPrimaries.filter((region) => valueForSite(agents, region)?.following !== record.primary)
    if (absent.length > 0) throw new Error(`region ${absent.join(', ')} does not follow the new primary yet`)
  }
  return { hasMoved, regions, epoch: record.epoch }
}

/** Idempotent. @throws Error if it must be retried later */
export async function recoverScaling(view: DataSetView, scaling: Scaling): Promise<'completed' | 'rolled back'> {
  const snapshot = await readWorldView(view)
  const { hasMoved, regions, epoch } = planScalingRecovery(snapshot, scaling, isCold(view.topology.pattern))
  const intents = await readIntents(view.world.gateway)
  if (intents.some(({ abandoned }) => abandoned === null)) throw new Error('another planned move is in progress')
  for (const region of regions)
    await requestSize(view, { region, size: 'standby', epoch, drainMs: clientDrainMs(view) })
  return hasMoved ? 'completed' : 'rolled back'
}
