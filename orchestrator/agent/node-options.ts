// What a node under orders is given, and whom it tells.
import type { Kept } from './core/decisions.ts'
import type { TimelineNotice } from '#protocol/agent.ts'
import type { History } from '#protocol/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import type { EventLog } from '#runtime/event-log.ts'
import type { Log } from '#runtime/log.ts'
import type { Cluster } from './paths.ts'
import type { ReplicationLink } from './replication-link.ts'

export type NodeOptions = {
  cluster: Cluster
  /** All regions that have a node. */
  regions: readonly Region[]
  region: Region
  commit: CommitMode
  appPassword: string
  wallClock: Readonly<Record<string, string>>
  kept: Kept
  log: Log
  events: EventLog
  /** Postgres's way to its source. */
  link: ReplicationLink
  /** As the command of this name (core/node-commands.ts). */
  restoreBackup: (signal: AbortSignal) => Promise<History>
  /** Called after every change that others decide by. */
  changed: () => void
  /** So long Postgres is given to see a new timeline, before it finds out by itself. */
  timelineLookMs: number
  /** Called after a promotion, so that the others learn of the new timeline at once. */
  tell: (notice: TimelineNotice) => void
}
