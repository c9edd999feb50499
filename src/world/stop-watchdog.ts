// Stops a world's watchdog. The request goes through the WAN, because the process may belong to another user.
import { rmSync } from 'node:fs'
import type Dockerode from 'dockerode'
import type { LockOwner } from '#schema/world/locks.ts'
import { pollFor } from '#util/wait.ts'
import { openWorldOn } from './docker/open-world.ts'
import { describeLockOwner, ownerProcessState } from './locks/lock-owner.ts'
import { callLease, readLocks } from './locks/lock-state.ts'
import type { RunningWorld } from './running-world.ts'
import { watchdogLogFile } from './host/checkout.ts'

const endsWithinMs = 3000
const pollIntervalMs = 20

/**
 * Stops a world's watchdog and, if it runs on this machine, waits for it to exit. If the WAN is unreachable, the
 * watchdog exits once the world is removed.
 * @returns whether a watchdog was running
 */
export async function stopWatchdog(docker: Dockerode, world: string, by: LockOwner): Promise<boolean> {
  try {
    await using opened = await openWorldOn(docker, world)
    return await stopWatchdogIn(opened, by)
  } catch {
    return false
  }
}

/** Like `stopWatchdog`, for an open world. @throws Error if the WAN does not respond */
export async function stopWatchdogIn(world: RunningWorld, by: LockOwner): Promise<boolean> {
  const { watchdog } = await readLocks(world)
  if (watchdog.state !== 'held') return false
  // Name the owner's ID, so that a watchdog that has started in the meantime is not stopped.
  const release = { id: watchdog.holder.id, reason: `stop requested by ${describeLockOwner(by)}` }
  await callLease(world.gateway, 'watchdog', 'release', release)
  await pollFor(async () => ownerProcessState(watchdog.holder) !== 'lives', endsWithinMs, pollIntervalMs)
  return true
}

export function removeWatchdogLog(world: string): void {
  rmSync(watchdogLogFile(world), { force: true })
}
