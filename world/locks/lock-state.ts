// Reads the state of a world's locks from the WAN, or through Docker if the WAN is down.
import type Dockerode from 'dockerode'
import type { z } from 'zod'
import {
  healedReply,
  locksFile,
  locksReply,
  storedLocks,
  type LocksReply,
  type LockStatus,
  type StoredLocks,
} from '#protocol/locks.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { messageOf } from '#runtime/message-of.ts'
import { readContainerFile } from '../docker/docker-files.ts'
import { openWorldOn } from '../docker/docker-world.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { LocateWan } from './wan-lock.ts'
import { ownerProcessState } from './lock-owner.ts'
import { findCreationLockOwner } from './creation-lock.ts'
import type { RunningWorld, GatewayCall } from '../running-world.ts'
import { listContainers } from '../docker/world-containers.ts'
import { recreateCommand } from '../topology-environment.ts'

/** The `doing` text with which the watchdog locks a world. */
export const watchdogActivity = 'watchdog: heal leftover faults'
const timeoutMs = 3000

/** @throws EnvironmentError if the WAN has no lock endpoint; Error if it does not respond */
export function readLocks(world: RunningWorld): Promise<LocksReply> {
  return callWan(world, { method: 'GET', path: '/locks', reply: locksReply, timeoutMs })
}

async function callWan<Shape extends z.ZodType>(
  world: RunningWorld,
  call: GatewayCall<Shape>,
): Promise<z.infer<Shape>> {
  try {
    return await world.gateway.wan(call)
  } catch (error) {
    if (!(error instanceof CallRefused) || error.status !== 404) throw error
    throw new EnvironmentError(
      `world ${world.name} was created by an incompatible version of firedrill; recreate it: ${recreateCommand(world.name, world.topology)}`,
      { cause: error },
    )
  }
}

/** Asks the watchdog with this ID to exit. A newer watchdog is not affected. */
export async function requestWatchdogStop(world: RunningWorld, id: string, by: string): Promise<void> {
  const body = { id, by }
  await callWan(world, { method: 'POST', path: '/locks/watchdog/end', body, reply: locksReply, timeoutMs })
}

/** Stores a message about a heal, for the next command to print. */
export async function recordHealNotice(world: RunningWorld, sentence: string): Promise<void> {
  const body = { sentence: sentence.slice(0, 5000) }
  await callWan(world, { method: 'POST', path: '/healed', body, reply: healedReply, timeoutMs })
}

/** Returns and clears the messages stored by `noteHealed`. */
export async function takeHealNotices(world: RunningWorld): Promise<readonly string[]> {
  return (await callWan(world, { method: 'POST', path: '/healed/taken', reply: healedReply, timeoutMs })).sentences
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
  const saved = (await readLocksFile(docker, world))?.driver ?? null
  if (saved === null) return { state: 'free', holder: null }
  if (saved.state === 'dead' || ownerProcessState(saved.holder) === 'gone')
    return { state: 'dead', holder: saved.holder }
  if (saved.holder.doing === watchdogActivity) return { state: 'free', holder: null }
  return { state: 'held', holder: saved.holder }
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
