// The simulator's fault kinds and their parameters.
import type { LinkClass, LinkImpairment } from '../network.ts'
import type { WorldPhase } from '../phases.ts'

export const faultKinds = [
  'container-kill controller',
  'container-kill postgres',
  'container-kill gate',
  'container-kill app',
  'container-kill etcd',
  'container-kill bridge',
  'process-crash postgres',
  'power-loss',
  'container-pause controller',
  'container-pause postgres',
  'container-pause gate',
  'container-pause etcd',
  'region-freeze',
  'partition one-way',
  'partition pair',
  'partition region',
  'partition clients-stay',
  'partition groups',
  'partition bridge',
  'partition flapping',
  'partition class',
  'link-degrade',
  'clock-skew',
  'slow-disk',
  'cpu-starvation',
  'cpu-starvation regions',
  'link-degrade replication',
  'fence-break',
  'lost-answers',
  'cancel-waits',
  'terminate-waits',
  'open-transaction',
  'disk-loss kafka',
  'disk-loss postgres',
  'disk-loss etcd',
  'order switchover',
  'order failover',
  'order failback-twice',
] as const
/** Only for patterns with reduced or stopped standbys. */
export const sizeFaultKinds = ['provisioner-down', 'order scale-up', 'order scale-down'] as const
/** Only in cold standby. */
export const archiveFaultKinds = [
  'container-pause objects',
  'corrupt-backup',
  'disk-loss objects',
  'lost-segment',
] as const
export const allFaultKinds = [...faultKinds, ...sizeFaultKinds, ...archiveFaultKinds] as const
export type FaultKind = (typeof allFaultKinds)[number]

/** A fault starts `atMs` into the fault period. With a `phase`, it then waits for that phase plus `delayMs`. */
export interface FaultStart {
  readonly atMs: number
  readonly phase: WorldPhase | null
  readonly delayMs: number
}

/**
 * - `site`: the region in `Fault.site`.
 * - `primary`, `standby`: according to the epoch record.
 * - `struck`: the most recently targeted primary.
 * - `successor`: the node that is replacing that primary.
 * - `mover`: the region whose controller is running a failover or switchover.
 */
export type TargetRole = 'site' | 'primary' | 'struck' | 'standby' | 'successor' | 'mover'

export interface Fault {
  readonly kind: FaultKind
  readonly aim: TargetRole
  readonly begin: FaultStart
  /** Duration. Ignored for operator commands. */
  readonly forMs: number
  /** Index of the region that is affected or receives the command. For a partition, the first side. */
  readonly site: number
  /** The other end of a link, or the target of a command. */
  readonly other: number
  /** For `partition groups`: the regions on one side. */
  readonly group: readonly number[]
  readonly linkClass: LinkClass | null
  readonly trouble: LinkImpairment
  readonly amountMs: number
  /** Selects the kind's alternative behavior, such as a fence device that refuses instead of timing out. */
  readonly variant: boolean
}
