// What every pattern states (docs/how-to/adding-a-pattern.md).
import type { Region, RegionHost } from '../sites.ts'

/** How a region at its standby size differs from one at full size. Controller and etcd always run: every region votes. */
export interface StandbySize {
  /** In the order in which they are started. The gate is stopped first. */
  readonly stopped: readonly RegionHost[]
  /** Those of them whose disks are emptied before they stop. Absent: none. */
  readonly emptied?: readonly RegionHost[]
  /** What each of these may use of one processor, from 0 to 1. */
  readonly processors: Readonly<Partial<Record<RegionHost, number>>>
  /** Those of them that have half of their memory. Absent: none. */
  readonly halved?: readonly RegionHost[]
}

export interface Pattern {
  /** Its place among the four strategies of the AWS Well-Architected Framework (REL13-BP02), from 1, the cheapest. */
  readonly level: 1 | 2 | 3 | 4
  /** What a standby region runs: the middle of a sentence. */
  readonly summary: string
  /** What design guides say of it, as orders of magnitude. Not measured. */
  readonly quoted: { readonly rto: string; readonly rpo: string }
  /** Values of a topology that come with it, as a file states them. One that states others is refused. Absent: none. */
  readonly implies?: (sites: {
    readonly regions: readonly Region[]
    readonly home: Region
  }) => Readonly<Record<string, unknown>>
  /** The clients of an area use one data set only: that whose home is nearest to them. Absent: every area uses every data set. */
  readonly usersHaveHomes?: true
  /** Null: every region is always at full size, and a failover needs no provisioner. */
  readonly standby: StandbySize | null
}
