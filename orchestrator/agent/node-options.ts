// Configuration and callbacks of a `Node`.
import type { TimelineNotice } from '#services/shared/reference/agent.ts'
import type { History } from '#services/shared/reference/epoch.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { EventLog } from '#util/event-log.ts'
import type { Log } from '#util/log.ts'
import type { PersistedState } from './core/decisions.ts'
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
  persisted: PersistedState
  log: Log
  events: EventLog
  /** Proxy between the walreceiver and its source. */
  link: ReplicationLink
  /** See `NodeCommands.restoreBackup`. */
  restoreBackup: (signal: AbortSignal) => Promise<History>
  /** Called after each status change that controllers need to know about. */
  changed: () => void
  /** Maximum wait for Postgres to notice an installed timeline file before attaching without a predicted start. */
  timelineWaitMs: number
  /** Called after a promotion to notify the other agents. */
  announceTimeline: (notice: TimelineNotice) => void
}
