// A schedule: the world options and the faults of one run.
import type { PatternName } from '#services/shared/reference/patterns/patterns.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { Fault } from './faults/kinds.ts'

export type Disaster = 'lost-disks' | 'dead-apps'

export interface Schedule {
  readonly seed: number
  /** Includes the witness. */
  readonly regionCount: number
  /** Default: single letters. */
  readonly regionNames?: readonly Region[]
  /** Whether the last region is a witness. */
  readonly hasWitness: boolean
  /** Data sets have their homes in consecutive regions. */
  readonly dataSetCount: number
  /** Index of the data set that faults target. Others in the same containers are affected too. */
  readonly aimedAt: number
  readonly pattern: PatternName
  readonly commit: 'quorum' | 'async'
  readonly acceptDataLoss: boolean
  readonly maxLossMs: number
  readonly tickMs: number
  /** Mean time between the writes of one client area. */
  readonly writeEveryMs: number
  /** Drift of each region's monotonic clock, in parts per million. */
  readonly clockPpm: readonly number[]
  readonly chaosMs: number
  readonly faults: readonly Fault[]
  /** Regions that stay down after all other faults are healed. Writes must recover without them. */
  readonly rest: readonly number[]
  /** Whether the primary's Postgres also crashes once the `rest` regions are down. */
  readonly restCrash: boolean
  /** Follows all other faults. A world with `lost-disks` has backups. */
  readonly disaster?: Disaster | undefined
  /** Number of WAL records that Postgres retains. Null retains all. */
  readonly walKept: number | null
  /** Initial reading of each region's monotonic clock. */
  readonly clockOriginMs: readonly number[]
}

export interface ScheduleOptions {
  /** Null chooses at random, usually 3. */
  readonly regionCount: number | null
  readonly commit: 'quorum' | 'async' | null
  /** Default: random. */
  readonly hasWitness?: boolean
  /** More than one requires `commit: quorum`. Default: random if `regionCount` is null, otherwise 1. */
  readonly dataSetCount?: number | undefined
  /** Must pass `unmetPatternRequirement`. Default: random if `regionCount` is null, otherwise the default pattern. */
  readonly pattern?: PatternName | undefined
}
