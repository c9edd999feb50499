// Entry point of the detached watchdog process. Arguments: WORLD IDENTITY. Its output goes to watchdog.log.
// It runs as long as the world exists, so it imports few modules to save memory.
import './register.ts'
import { runStackTasks, Watchdog, type WatchdogPorts } from '#chaos/watchdog/watchdog.ts'
import { endLoad, healWorld } from '#run/reset/heal-world.ts'
import { loadHostConfig } from '#util/config.ts'
import { messageOf } from '#util/errors.ts'
import { pause } from '#util/wait.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { acquireWanLock, type WanLock } from '#world/locks/wan-lock.ts'
import { createLockOwner, describeLockOwner } from '#world/locks/lock-owner.ts'
import { inspectWorldLock, locateWan, readLocks, watchdogActivity } from '#world/locks/lock-state.ts'
import { findCreationLockOwner } from '#world/locks/creation-lock.ts'
import { startWan } from '#world/wan-start.ts'
import { listContainers } from '#world/docker/world-containers.ts'

const pollMs = 2000
const [world = '', identity = ''] = process.argv.slice(2)
const docker = dockerOf(loadHostConfig())
const locate = locateWan(docker, world)

function log(line: string): void {
  process.stdout.write(`${new Date().toISOString()} ${line}\n`)
}

/** Exits without waiting for a heal in progress: healing is idempotent, and the faults remain in the ledger. */
function end(why: string): never {
  log(`ended: ${why}`)
  process.exit(0)
}

async function open(watchdogLock: WanLock): ReturnType<WatchdogPorts['open']> {
  const containers = await listContainers(docker, world)
  const wan = containers.find((container) => container.service === 'wan')
  // A different WAN container means that the world was recreated and has its own watchdog.
  if (containers.length === 0 || (wan !== undefined && wan.id !== watchdogLock.wanId)) return 'gone'
  return wan?.state === 'running' ? openWorldOn(docker, world) : 'asleep'
}

function createWatchdog(watchdogLock: WanLock): Watchdog {
  return new Watchdog({
    open: () => open(watchdogLock),
    wakeWan: () => startWan(docker, world),
    readDriverLock: async (opened) => (await readLocks(opened)).driver,
    inspectDriver: (opened) => inspectWorldLock(docker, world, opened),
    takeLock: async () => {
      const attempt = await acquireWanLock({ world, name: 'driver', holder: createLockOwner(watchdogActivity), locate })
      if (!attempt.taken) return null
      attempt.hold.lost.addEventListener('abort', () => end(messageOf(attempt.hold.lost.reason)))
      const lock = { tookOverFrom: attempt.from, [Symbol.asyncDispose]: () => attempt.hold.release() }
      // Back off while another command is recreating or removing the world.
      if ((await findCreationLockOwner(docker, world)) === null) return lock
      await attempt.hold.release()
      return null
    },
    healWorld,
    endLoad,
    log,
    noteHealed: (opened, sentence) => opened.wan.recordHealNotice(sentence),
    nowMs: () => performance.now(),
  })
}

async function acquireWatchdogLock(): Promise<WanLock> {
  try {
    const attempt = await acquireWanLock({ world, name: 'watchdog', holder: createLockOwner(identity), locate })
    if (attempt.taken) return attempt.hold
    return end(`world ${world} already has a watchdog: ${describeLockOwner(attempt.holder)}`)
  } catch (error) {
    return end(`could not acquire the watchdog lock of world ${world}: ${messageOf(error)}`)
  }
}

const watchdogLock = await acquireWatchdogLock()
watchdogLock.lost.addEventListener('abort', () => end(messageOf(watchdogLock.lost.reason)))
process.on('SIGTERM', () => {
  const exit = (): never => end('received SIGTERM')
  watchdogLock.release().then(exit, exit)
})
process.on('SIGHUP', () => {})
process.title = `firedrill watchdog ${world}`
log(`process ${process.pid} is watching world ${world}`)
const watchdog = createWatchdog(watchdogLock)
void runStackTasks(() => open(watchdogLock), log)
let ended: string | null = null
while (ended === null) {
  ended = await watchdog.round()
  if (ended === null) await pause(pollMs)
}
end(ended)
