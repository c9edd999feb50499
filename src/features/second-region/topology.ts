// The facts about a second region that firedrill generates for an app (docs/how-to/second-region.md).
import { regionName } from '#schema/topology/sites.ts'

export const regionPatterns = ['backup', 'pilot-light', 'active-passive', 'one-writer'] as const
export type RegionPattern = (typeof regionPatterns)[number]

/** The two regions. The first has the user's own services, under their own names. */
export const [regionA, regionB] = [regionName.parse('a'), regionName.parse('b')]

/** The name of a service's counterpart in region b. On that region's networks, it also has the original's name. */
export const twinOf = (service: string): string => `${service}-b`

/** A folder or file that is copied to the other region periodically. */
export interface CopiedPath {
  readonly service: string
  readonly path: string
  /** The paths within it that are left out, because the topology accepts their loss. */
  readonly skipped?: readonly string[]
}

export interface StoreLogin {
  readonly scheme: string
  readonly user: string
  readonly port: number
  readonly database: string
  readonly hasPassword: boolean
}

/** A generated second region. Its services are named as in the user's compose file. */
export interface SecondRegion {
  readonly pattern: RegionPattern
  /** The stores that have a replica or, in the pattern `backup`, a dump. The first, if any, is the app's database. */
  readonly replicated: readonly string[]
  /** The administrator of each of those stores, for the commands of the recovery plan. */
  readonly logins: Readonly<Record<string, StoreLogin>>
  readonly copies: readonly CopiedPath[]
  /** The path at which every service mounts the volume for the team's backups. */
  readonly backups?: string | undefined
  /** The services in which the user's own file mounts that folder for writing. */
  readonly backupWriters?: readonly string[] | undefined
  /** The folder on this machine with a real backup. */
  readonly fromBackup?: string | undefined
  /** The time between two copies or backups. */
  readonly intervalMs: number
  /** The services that exist only in region a, and serve both regions. */
  readonly firstRegionOnly: readonly string[]
}

declare module '#schema/topology/topology.ts' {
  interface AddedTopologyKeys {
    /** Set if firedrill has generated the second of the app's two regions. */
    secondRegion?: SecondRegion | undefined
  }
}

/** The default RPO of an asynchronous replica. */
export const replicaRpoMs = 5000

/** The default RPO of a periodic copy or dump: its interval, plus `replicaRpoMs` for it to complete. */
export const maxDataAgeMs = ({ intervalMs }: SecondRegion): number => intervalMs + replicaRpoMs
