import type { Topology } from '#schema/topology/topology.ts'
import type { HostConfig } from '#util/config.ts'
import type { Engine } from './docker/docker-engine.ts'
import type { WorldLock } from './locks/world-lock.ts'
import type { Prepared } from './prepare.ts'

export interface UpOptions {
  readonly engine: Engine
  readonly config: HostConfig
  readonly world: string
  readonly topology: Topology
  readonly say: (line: string) => void
  readonly signal: AbortSignal
  /** The caller's lock. It also covers the returned world, even if that was recreated. */
  readonly lock: WorldLock
  /** Confirms discarding an existing world's data, given a description of the loss. Null if that was not requested. */
  readonly confirmDelete: ((loss: string) => Promise<boolean>) | null
  /** The reason to show for discarding the data. Omit it if the user has asked for that. */
  readonly whyDiscard?: string | undefined
  /** With consent, replaces the whole world, even if it would suffice to reset its data. */
  readonly mustRecreate?: boolean
  /** Takes a snapshot if the world can have one, and has only the data of its setup. */
  readonly wantsSnapshot?: boolean
  /** The `prepared` result of an earlier `bringUp`. If it is passed, the images are not built again. */
  readonly prepared?: Prepared | undefined
  /** See `ReadyOptions`. */
  readonly withoutWorkload?: true | undefined
  /** Starts an existing world's watchdog. The world may need it to become ready. */
  readonly startWatchdog?: () => Promise<void>
  /** Called when a new world's containers run, before the world is ready. */
  readonly onContainersStarted?: () => void
}
