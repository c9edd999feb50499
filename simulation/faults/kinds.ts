// The kinds of fault that a schedule draws from, and what each one needs to be told.
import type { FaultKind as LibraryKind } from '#protocol/faults.ts'
import type { LinkClass, LinkTrouble } from '../network.ts'
import type { WorldPhase } from '../phases.ts'

/** Those of the chaos library, with what is hit or cut where there are several; what an operator orders; and what no real world can be made to do. */
type AnyKind =
  | LibraryKind
  | `${LibraryKind} ${string}`
  | `order ${string}`
  | 'slow-disk'
  | 'lost-answers'
  | 'cancel-waits'
  | 'terminate-waits'

export const faultKinds = [
  'container-kill controller',
  'container-kill postgres',
  'container-kill gate',
  'container-kill etcd',
  'container-kill bridge',
  'postgres-crash',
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
  'replication-lag',
  'fence-break',
  'lost-answers',
  'cancel-waits',
  'terminate-waits',
  'kafka-loss',
  'disk-loss postgres',
  'disk-loss etcd',
  'order switchover',
  'order failover',
  'order failback-twice',
] as const satisfies readonly AnyKind[]
/** Only where standbys have a size of their own. */
export const sizeFaultKinds = [
  'provisioner-down',
  'order scale-up',
  'order scale-down',
] as const satisfies readonly AnyKind[]
/** Only in cold standby. */
export const archiveFaultKinds = ['container-pause objects', 'bad-backup'] as const satisfies readonly AnyKind[]
export const allFaultKinds = [...faultKinds, ...sizeFaultKinds, ...archiveFaultKinds] as const
export type FaultKind = (typeof allFaultKinds)[number]

/** When it begins: at a time after the chaos has begun, or so long after a controller enters a phase, from that time on. */
export interface Begin {
  readonly atMs: number
  readonly phase: WorldPhase | null
  readonly delayMs: number
}

/**
 * `site`: the region that was drawn. `primary`: of the epoch record; `struck`: the last one that was aimed at; `standby`: beside it;
 * `successor`: whose Postgres is primary by now, if it is another one than was struck. `mover`: whose controller is in a move.
 */
export type Aim = 'site' | 'primary' | 'struck' | 'standby' | 'successor' | 'mover'

export interface Fault {
  readonly kind: FaultKind
  readonly aim: Aim
  readonly begin: Begin
  /** How long it lasts; an order of the operator is over at once. */
  readonly forMs: number
  /** The region that is hit or asked; of a partition: the first side. */
  readonly site: number
  /** The other end, or the target of an order. */
  readonly other: number
  /** Sides of a partition by groups: regions that are on the side of `site`. */
  readonly group: readonly number[]
  readonly linkClass: LinkClass | null
  readonly trouble: LinkTrouble
  readonly amountMs: number
  /** Of two ways, the second: an order that accepts loss, a device that refuses instead of being silent. */
  readonly variant: boolean
}
