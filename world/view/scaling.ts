// An operator's orders to the provisioner: a planned move scales its target up first, and the other regions down afterwards.
import { otherRegions, valueOf } from '#protocol/layout.ts'
import { isCold } from '#protocol/patterns/patterns.ts'
import { inForce, provisionOrder, type ProvisionRequest } from '#protocol/provisioner.ts'
import type { Region } from '#protocol/sites.ts'
import { steerings } from '#protocol/steering.ts'
import { reasonGiven } from '#runtime/call-refused.ts'
import { until } from '#runtime/wait.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { RunningWorld } from '../running-world.ts'
import { currentEpoch } from './conditions.ts'
import { hasStandbySize } from './sizes.ts'
import { viewWorld } from './view-world.ts'
import { readProvisioner } from './wan-calls.ts'

const readyWithinMs = 60_000
/** For a copy of all the data over the WAN. */
const filledWithinMs = 120_000
/** Until every load balancer and DNS server has seen that a gate is not ready. */
const noticedWithinMs = 2000

/** @throws EnvironmentError with the provisioner's reason */
async function orderSize(world: RunningWorld, body: ProvisionRequest): Promise<void> {
  await world.gateway
    .wan({ method: 'POST', path: '/provisioner/orders', body, reply: provisionOrder, timeoutMs: 3000 })
    .catch((error: unknown) => {
      const what = `region ${body.region} can't be scaled ${body.size === 'full' ? 'up' : 'down'}`
      const look = `./firedrill chaos status --world ${world.name}`
      throw new EnvironmentError(`${what}: ${reasonGiven(error)}; see: ${look}`, { cause: error })
    })
}

/**
 * Brings a region to full size if it is not there yet, and waits until it serves. Without a known epoch nothing is ordered: the
 * controllers refuse the move then, and say why.
 * @throws EnvironmentError if the provisioner refuses, or the region does not serve in time; Interrupted
 */
export async function scaleUp(
  world: RunningWorld,
  region: Region,
  signal = new AbortController().signal,
): Promise<void> {
  if (!hasStandbySize(world.topology)) return
  const { orders, broken } = await readProvisioner(world)
  const last = inForce(orders).find((order) => order.region === region)
  if (last === undefined || (last.size === 'full' && last.doneNs !== null)) return
  if (last.size === 'standby') {
    const record = currentEpoch(await viewWorld(world))
    if (record === null) return
    await orderSize(world, { region, size: 'full', epoch: record.epoch })
  }
  const look = async (): Promise<readonly string[]> => {
    const { sizes, agents, readyForReads, unreadyStores } = await viewWorld(world)
    const hasData = valueOf(agents, region)?.empty === false
    const serves = hasData && valueOf(readyForReads, region) && valueOf(unreadyStores, region).length === 0
    return [...sizes.missing, ...(serves ? [] : [`region ${region} does not serve yet`])]
  }
  const withinMs = (isCold(world.topology.pattern) ? filledWithinMs : readyWithinMs) + (broken?.delayMs ?? 0)
  const missing = await until(look, withinMs, signal)
  if (missing.length > 0)
    throw new EnvironmentError(
      `region ${region} was not scaled up within ${withinMs / 1000} s: ${missing.join('; ')}; see: ./firedrill status --world ${world.name}`,
    )
}

/** A cold standby loses its disks. Until a backup of the epoch has reached it, they are the only other copy of the data. */
async function untilArchived(world: RunningWorld, primary: Region, signal: AbortSignal): Promise<void> {
  const look = async (): Promise<readonly string[]> => {
    const { agents, unarchived } = await viewWorld(world)
    return valueOf(agents, primary)?.state === 'primary' ? unarchived : [`${primary} does not say what it has archived`]
  }
  const missing = await until(look, filledWithinMs, signal)
  if (missing.length > 0) throw new EnvironmentError(`no region is scaled down: ${missing.join('; ')}`)
}

/**
 * Orders the standby size for all regions but the primary of this epoch, and does not wait for it. Once a controller has ordered under a
 * later epoch, that is refused.
 * @param hasClients they may still send to those regions: by DNS for as long as they keep an answer
 * @throws EnvironmentError if the provisioner refuses
 */
export async function scaleDown(
  world: RunningWorld,
  { primary, epoch, hasClients }: { readonly primary: Region; readonly epoch: number; readonly hasClients: boolean },
  signal = new AbortController().signal,
): Promise<void> {
  const { topology } = world
  if (!hasStandbySize(topology)) return
  if (isCold(topology.pattern)) await untilArchived(world, primary, signal)
  const drainMs = hasClients ? noticedWithinMs + (steerings[topology.steering].asksDns ? topology['dns-ttl'] : 0) : 0
  for (const region of otherRegions(topology, primary))
    await orderSize(world, { region, size: 'standby', epoch, drainMs })
}
