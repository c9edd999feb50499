// The interface of a disaster recovery pattern (shipped-stacks/reference/README.md#adding-a-pattern).
import type { Region } from '#schema/topology/sites.ts'
import type { RegionHost } from '../host-numbers.ts'

/** How a region at its standby size differs from one at full size. Controller and etcd always run: every region votes. */
export interface StandbySize {
  /** The services that are stopped, in startup order. The gate is always stopped first. */
  readonly stopped: readonly RegionHost[]
  /** The stopped services whose disks are also wiped. */
  readonly emptied?: readonly RegionHost[]
  /** CPU limit of each service, as a fraction of one core. */
  readonly cpus: Readonly<Partial<Record<RegionHost, number>>>
  /** The CPU-limited services whose memory limit is also halved. */
  readonly halved?: readonly RegionHost[]
}

export interface Pattern {
  /** The strategy's rank in the AWS Well-Architected Framework (REL13-BP02). Level 1 is the cheapest. */
  readonly level: 1 | 2 | 3 | 4
  /** A lower-case clause that describes the standby regions. */
  readonly summary: string
  /** Topology settings that the pattern requires, in YAML form. Conflicting settings are rejected. */
  readonly implies?: (sites: {
    readonly regions: readonly Region[]
    readonly home: Region
  }) => Readonly<Record<string, unknown>>
  /** If set, each client area uses only the data set with the nearest home. By default it uses all data sets. */
  readonly usersHaveHomes?: true
  /** Null: every region is always at full size, and a failover needs no provisioner. */
  readonly standby: StandbySize | null
}
