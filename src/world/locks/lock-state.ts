// Reads the state of a world's locks from the WAN, or through Docker if the WAN is down.
import type Dockerode from 'dockerode'
import {
  type Lease,
  leaseDurationS,
  type LeaseReply,
  leaseReply,
  leasesReply,
  type LockName,
  locksFile,
  type LocksReply,
  type LockStatus,
  storedLocks,
  type StoredLocks,
} from '#schema/world/locks.ts'
import { messageOf } from '#util/errors.ts'
import { readContainerFile } from '../docker/docker-files.ts'
import { openWorldOn } from '../docker/open-world.ts'
import type { GatewayAddress } from '../docker/docker-gateway.ts'
import type { Gateway } from '../gateway.ts'
import type { RunningWorld } from '../running-world.ts'
import { listContainers } from '../docker/world-containers.ts'
import { ownerProcessState } from './lock-owner.ts'
import { findCreationLockOwner } from './creation-lock.ts'

/** The `doing` text with which the watchdog locks a world. */
export const watchdogActivity = 'watchdog: heal leftover faults'
const timeoutMs = 3000

/** Returns the WAN's container ID and current address, or `gone` if it was removed. Rejects while they are unknown. */
export type LocateWan = () => Promise<{ readonly id: string; readonly address: GatewayAddress } | 'gone'>

export function callLease(
  gateway: Gateway,
  name: LockName,
  action: 'acquire' | 'renew' | 'release',
  body: object,
): Promise<LeaseReply> {
  return gateway.wan({ method: 'POST', path: `/locks/${name}/${action}`, body, reply: leaseReply, timeoutMs })
}

/**
 * Whether a lease's owner is known to be alive and to use the lease. An owner that has never renewed it does not count:
 * it may have missed the response that granted the lease, and would then never release it.
 */
function hasLiveOwner({ holder, renewals }: Lease): boolean {
  return renewals > 0 && ownerProcessState(holder) === 'lives'
}

/** For an owner on this machine, the state of its process takes precedence over the expiry. */
export function leaseStatus(lease: Lease | null): LockStatus {
  if (lease === null) return { state: 'free', holder: null }
  const isHeld = lease.ageS < leaseDurationS ? ownerProcessState(lease.holder) !== 'gone' : hasLiveOwner(lease)
  return { state: isHeld ? 'held' : 'dead', holder: lease.holder }
}

/**
 * Reads the locks. If the command that holds the world lock (`driver`) is alive on this machine, but too busy or
 * suspended to renew its lease, this renews the lease for it. The watchdog polls this function, so other machines do
 * not see that lease expire.
 * @throws Error if the WAN does not respond
 */
export async function readLocks({ gateway }: Pick<RunningWorld, 'gateway'>): Promise<LocksReply> {
  const { driver, watchdog } = await gateway.wan({ method: 'GET', path: '/locks', reply: leasesReply, timeoutMs })
  if (driver !== null && driver.ageS > leaseDurationS / 5 && hasLiveOwner(driver))
    await callLease(gateway, 'driver', 'renew', { id: driver.holder.id })
  return { driver: leaseStatus(driver), watchdog: leaseStatus(watchdog) }
}

export function locateWan(docker: Dockerode, world: string): LocateWan {
  return async () => {
    const wan = (await listContainers(docker, world)).find(({ service }) => service === 'wan')
    if (wan === undefined) return 'gone'
    await using opened = await openWorldOn(docker, world)
    return { id: wan.id, address: opened.gateway.address }
  }
}

/**
 * Returns the state of the world lock, taking the creation lock into account.
 * @param opened null if the WAN is not running
 * @throws Error if Docker or the WAN does not respond
 */
export async function inspectWorldLock(
  docker: Dockerode,
  world: string,
  opened: RunningWorld | null,
): Promise<LockStatus> {
  const maker = await findCreationLockOwner(docker, world)
  if (maker !== null) return { state: 'held', holder: maker }
  if (opened !== null) return (await readLocks(opened)).driver
  return readSavedWorldLock(docker, world)
}

/**
 * Reads the lock state that a stopped WAN has saved. A lock owned by the watchdog counts as free: the watchdog locks
 * the world briefly after every command, and a WAN that died at that moment would show it as locked forever.
 */
export async function readSavedWorldLock(docker: Dockerode, world: string): Promise<LockStatus> {
  const holder = (await readLocksFile(docker, world))?.driver ?? null
  if (holder !== null && ownerProcessState(holder) === 'gone') return { state: 'dead', holder }
  return holder === null || holder.doing === watchdogActivity
    ? { state: 'free', holder: null }
    : { state: 'held', holder }
}

async function readLocksFile(docker: Dockerode, world: string): Promise<StoredLocks | null> {
  const wan = (await listContainers(docker, world)).find(({ service }) => service === 'wan')
  if (wan === undefined) return null
  const text = await readContainerFile(docker.getContainer(wan.id), locksFile)
  try {
    return text === null ? null : storedLocks.parse(JSON.parse(text))
  } catch (error) {
    throw new Error(`cannot read ${locksFile} from the WAN of world ${world}: ${messageOf(error)}`, { cause: error })
  }
}
