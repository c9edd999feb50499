// Ensures that only one command changes a world at a time, across users and machines. The lock is a lease in the
// WAN or, while there is no WAN, the creation lock. The watchdog takes the lock while it heals; commands wait for it.
import type Dockerode from 'dockerode'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LockOwner, LockStatus } from '#schema/world/locks.ts'
import { EnvironmentError } from '#util/errors.ts'
import { pollUntil, retryUntilSuccess } from '#util/wait.ts'
import { listContainers } from '../docker/world-containers.ts'
import { acquireWanLock, type WanLock, type WanLockAttempt } from './wan-lock.ts'
import { createLockOwner, describeLockOwner, ownerProcessState } from './lock-owner.ts'
import { locateWan, readSavedWorldLock, watchdogActivity } from './lock-state.ts'
import {
  acquireCreationLock,
  clearStaleCreationLock,
  type CreationLock,
  findCreationLockOwner,
  isCreationLockValid,
  releaseCreationLock,
} from './creation-lock.ts'

/** Time that the watchdog may need to heal a whole world on a slow machine. */
const watchdogHealTimeoutMs = 120_000
/** A running WAN that does not respond for this long is treated as dead. */
const wanAnswersWithinMs = 10_000
/** The time to obtain the WAN lock. It covers the WAN's startup and the expiry of the previous owner's lease. */
const attachWithinMs = 30_000
const pollIntervalMs = 200

export interface LockOptions {
  readonly docker: Dockerode
  readonly world: string
  /** Description shown to other commands, e.g. `run region-loss`. */
  readonly doing: string
  readonly purpose?: LockOwner['purpose']
  readonly say: (line: string) => void
  /** Called once if the watchdog has the lock, so that the caller can stop it instead of waiting. */
  readonly onWatchdog?: () => Promise<unknown>
}

/** @throws EnvironmentError that names the lock owner */
export async function lockWorld(options: LockOptions): Promise<WorldLock> {
  const lock = new WorldLock(options)
  const maker = await findCreationLockOwner(options.docker, options.world)
  if (maker !== null) throw worldLockedError(options.world, maker)
  await lock.enter()
  return lock
}

export class WorldLock implements AsyncDisposable {
  readonly self: LockOwner
  readonly #options: LockOptions
  readonly #lost = new AbortController()
  #wanLock: WanLock | null = null
  #creationLock: CreationLock | null = null
  #hasTakenOver = false

  constructor(options: LockOptions) {
    this.#options = options
    this.self = createLockOwner(options.doing)
    if (options.purpose !== undefined) this.self.purpose = options.purpose
  }

  /** Aborted when another command takes the lock. The caller must then neither change nor heal the world. */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  /** False if no WAN was available to grant the lock. In that case, call `claim` before changing the world. */
  get isHeld(): boolean {
    return this.#wanLock !== null
  }

  /** True if the creation lock was taken over from a dead process. The world may have no other resources. */
  get hasTakenOver(): boolean {
    return this.#hasTakenOver
  }

  /** Acquires the WAN lock if a WAN is running. @throws EnvironmentError that names the lock owner */
  async enter(): Promise<void> {
    const { docker, world } = this.#options
    const hold = await this.#takeFromWan()
    if (typeof hold === 'string') {
      const { state, holder } = await readSavedWorldLock(docker, world).catch((): LockStatus => ({
        state: 'free',
        holder: null,
      }))
      // An owner on another machine cannot be checked. Ignore it if the WAN is down, or the lock would never expire.
      if (state === 'held' && (hold === 'silent' || ownerProcessState(holder) === 'lives'))
        throw worldLockedError(world, holder)
      return
    }
    this.#follow(hold)
    // Check again: another command may have taken the creation lock meanwhile. It checks the WAN lock afterwards.
    const maker = await findCreationLockOwner(docker, world)
    if (maker !== null && maker.id !== this.self.id) {
      await this.release()
      throw worldLockedError(world, maker)
    }
    // The creator may have been killed after starting the WAN but before acquiring the WAN lock.
    const dead = await clearStaleCreationLock(docker, world)
    if (dead !== null) this.#options.say(describeTakeover(world, dead))
  }

  /**
   * Acquires the creation lock, which stays valid without a WAN. Call this before creating or removing resources.
   * @throws EnvironmentError if another command has either lock
   */
  async claim(): Promise<void> {
    const { docker, world, say } = this.#options
    this.#lost.signal.throwIfAborted()
    if (await this.hasCreationLock()) return
    const attempt = await acquireCreationLock(docker, world, this.self)
    if (!attempt.taken) throw worldLockedError(world, attempt.holder)
    this.#creationLock = attempt.maker
    this.#hasTakenOver = attempt.from !== null
    if (attempt.from !== null) say(describeTakeover(world, attempt.from))
    try {
      if (this.#wanLock === null) await this.enter()
      this.#lost.signal.throwIfAborted()
    } catch (error) {
      await this.#releaseCreationLock()
      throw error
    }
    this.#wanLock?.expectRemoval()
  }

  /** Whether this process still has the creation lock, and so may remove the world. */
  async hasCreationLock(): Promise<boolean> {
    return this.#creationLock !== null && (await isCreationLockValid(this.#options.docker, this.#creationLock))
  }

  /** Exchanges the creation lock for the WAN lock once the WAN runs. @throws EnvironmentError if that is taken */
  async attach(): Promise<void> {
    const { world } = this.#options
    const deadline = performance.now() + attachWithinMs
    const acquire = (): Promise<WanLockAttempt> => this.#attempt(deadline - performance.now())
    // Retry, because the watchdog or a competing command may take the lock briefly.
    const attempt = await pollUntil(acquire, ({ taken }) => taken, attachWithinMs, pollIntervalMs)
    if (!attempt.taken) throw worldLockedError(world, attempt.holder)
    this.#reportTakeover(attempt.from)
    this.#follow(attempt.hold)
    await this.#releaseCreationLock()
  }

  async release(): Promise<void> {
    const hold = this.#wanLock
    this.#wanLock = null
    await hold?.release()
    await this.#releaseCreationLock()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  #reportTakeover(former: LockOwner | null): void {
    const { world, say } = this.#options
    if (former !== null && former.doing !== watchdogActivity) say(describeTakeover(world, former))
  }

  #follow(hold: WanLock): void {
    // Releasing the former lock would also release the new one, which has the same owner ID.
    this.#wanLock?.close()
    this.#wanLock = hold
    hold.lost.addEventListener('abort', () => {
      if (this.#wanLock === hold) this.#lost.abort(hold.lost.reason)
    })
  }

  async #releaseCreationLock(): Promise<void> {
    const maker = this.#creationLock
    this.#creationLock = null
    if (maker !== null) await releaseCreationLock(this.#options.docker, maker)
  }

  /** Returns `none` if no WAN can grant the lock, and `silent` if the WAN runs but does not respond. */
  async #takeFromWan(): Promise<WanLock | 'none' | 'silent'> {
    const { docker, world, say, onWatchdog } = this.#options
    const watchdogDeadline = performance.now() + watchdogHealTimeoutMs
    let waits = false
    for (;;) {
      const wan = (await listContainers(docker, world)).find(({ service }) => service === 'wan')
      if (wan?.state !== 'running') return 'none'
      const attempt = await this.#attempt(wanAnswersWithinMs).catch((): 'silent' => 'silent')
      if (typeof attempt === 'string') return attempt
      if (attempt.taken) {
        this.#reportTakeover(attempt.from)
        return attempt.hold
      }
      const { holder } = attempt
      if (holder.doing !== watchdogActivity || performance.now() > watchdogDeadline)
        throw worldLockedError(world, holder)
      if (!waits && onWatchdog !== undefined) await onWatchdog()
      else if (!waits) say(`waiting for the watchdog of world ${world} to finish healing`)
      waits = true
      await sleep(pollIntervalMs)
    }
  }

  /** @throws Error if the WAN does not respond in time */
  #attempt(withinMs: number): Promise<WanLockAttempt> {
    const { docker, world } = this.#options
    const acquire = () => acquireWanLock({ world, name: 'driver', holder: this.self, locate: locateWan(docker, world) })
    return retryUntilSuccess(acquire, withinMs, { intervalMs: pollIntervalMs })
  }
}

function describeTakeover(world: string, owner: LockOwner): string {
  return `took over world ${world} from ${describeLockOwner(owner)}, which has died`
}

export function worldLockedError(world: string, owner: LockOwner): EnvironmentError {
  const who = describeLockOwner(owner)
  return new EnvironmentError(`world ${world} is locked by ${who}. Wait for it, stop it, or use --world NAME`)
}
