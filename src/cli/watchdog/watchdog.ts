// Starts or replaces a world's watchdog, and reports the faults that it has healed.
import { rmSync, statSync } from 'node:fs'
import type { LocksReply } from '#schema/world/locks.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import type { WorldLock } from '#world/locks/world-lock.ts'
import { startDetached } from '#world/host/detached.ts'
import type { Engine } from '#world/docker/docker-engine.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { stopWatchdogIn } from '#world/stop-watchdog.ts'
import { createLockOwner, describeLockOwner, ownerProcessState } from '#world/locks/lock-owner.ts'
import { readLocks, watchdogActivity } from '#world/locks/lock-state.ts'
import { watchdogLogFile } from '#world/host/checkout.ts'
import { listContainers } from '#world/docker/world-containers.ts'
import { pollUntil } from '#util/wait.ts'
import { hostConfig, printNotice } from '../shared.ts'
import { watchdogIdentity } from './watchdog-identity.ts'

/**
 * The wait for a watchdog to start. An overloaded machine has needed over 30 s. A watchdog that exits ends the wait at
 * once.
 */
const startsWithinMs = 120_000
const largestLogBytes = 1_000_000
/** Passed by commands that inject faults. They need a watchdog with the same code and Docker endpoint. */
export interface InjectionIntent {
  /** The command's world lock; null for a manual fault, which needs no lock. */
  readonly injects: WorldLock | null
}

/**
 * Ensures that a running world has a watchdog. Any live watchdog is sufficient unless the caller injects faults.
 * @throws EnvironmentError if the caller injects faults and the watchdog cannot be started or replaced
 */
export async function ensureWatchdog(
  engine: Engine,
  world: string,
  intent: InjectionIntent | null = null,
): Promise<void> {
  if (!(await isUp(engine, world))) return
  try {
    await using opened = await openWorldOn(engine.docker, world)
    for (const sentence of await opened.wan.takeHealNotices()) logHealed(world, sentence)
    await startOrReplaceWatchdog(engine, opened, intent)
  } catch (error) {
    if (intent !== null) throw error
    printNotice(`could not check the watchdog of world ${world}: ${messageOf(error)}`)
  }
}

/** Prints the faults that the watchdog has healed and that no command has reported yet. */
export async function reportHealedFaults(docker: Engine['docker'], world: string): Promise<void> {
  try {
    await using opened = await openWorldOn(docker, world)
    for (const sentence of await opened.wan.takeHealNotices()) logHealed(world, sentence)
  } catch {
    // A missing or partly removed world has nothing to report.
  }
}

function logHealed(world: string, sentence: string): void {
  printNotice(`the watchdog of world ${world} has healed: ${sentence}`)
}

async function startOrReplaceWatchdog(
  engine: Engine,
  opened: DockerWorld,
  intent: InjectionIntent | null,
): Promise<void> {
  const world = opened.name
  const locks = await readLocks(opened)
  const { state, holder } = locks.watchdog
  const lives = state === 'held'
  if (lives && intent === null) return
  const identity = watchdogIdentity(engine)
  // Keep the running watchdog if it has the same code. For a drill, it must also run on the same machine, so that it
  // can renew the drill's lease while the drill's process is busy.
  if (lives && holder.doing === identity && (intent?.injects === null || ownerProcessState(holder) === 'lives')) return
  if (lives) {
    if (intent?.injects === null) checkNoDrillRunning(world, locks)
    await stopWatchdogIn(opened, intent?.injects?.self ?? createLockOwner('fault inject'))
  }
  if (!(await startWatchdog(opened, identity))) {
    const message = `the watchdog of world ${world} failed to start; see ${watchdogLogFile(world)}`
    if (intent !== null) throw new EnvironmentError(message)
    printNotice(message)
  } else if (state === 'dead')
    printNotice(`the watchdog of world ${world} (process ${holder.pid}) was not running; started a new one`)
  else if (state === 'free' && intent === null) printNotice(`world ${world} had no watchdog; started one`)
}

/**
 * Refuses to replace the watchdog of a running drill: one with different code might be unable to heal the drill's
 * faults.
 */
function checkNoDrillRunning(world: string, { driver, watchdog }: LocksReply): void {
  const drives = driver.state === 'held'
  if (!drives || driver.holder.doing === watchdogActivity || watchdog.holder === null) return
  throw new EnvironmentError(
    `world ${world} is locked by ${describeLockOwner(driver.holder)}, and its watchdog uses different code or another Docker endpoint (${describeLockOwner(watchdog.holder)}); wait for the drill, or inject from the same installation`,
  )
}

async function isUp(engine: Engine, world: string): Promise<boolean> {
  const containers = await listContainers(engine.docker, world)
  return containers.some(({ service, state }) => service === 'wan' && state === 'running')
}

/** Starts the watchdog as a detached process. @returns whether a watchdog is running afterwards */
async function startWatchdog(world: DockerWorld, identity: string): Promise<boolean> {
  const logFile = watchdogLogFile(world.name)
  if ((statSync(logFile, { throwIfNoEntry: false })?.size ?? 0) > largestLogBytes) rmSync(logFile)
  const { ended } = startDetached({
    program: ['src/cli/watchdog-process.ts', world.name, identity],
    // Keep the heap small, because the process runs as long as the world exists.
    flags: ['--max-old-space-size=64', '--max-semi-space-size=1'],
    logFile,
    appends: true,
    environment: hostConfig().environment,
  })
  let exited = false
  void ended.then(() => (exited = true))
  // A watchdog that another command started concurrently also counts.
  const checkRunning = async (): Promise<boolean> => (await readLocks(world)).watchdog.state === 'held'
  return pollUntil(checkRunning, (isRunning) => isRunning || exited, startsWithinMs, 20)
}
