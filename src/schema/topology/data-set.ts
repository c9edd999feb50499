// A data set is the unit of failover: it has its own primary, load and results. Most stacks have one.
import type { Sample } from '#schema/record/sample.ts'
import type { MemberRole, Replication } from '../load/driver.ts'
import { divideRates } from '../runbook/runbook-load.ts'
import type { Runbook } from '../runbook/runbook.ts'
import { areasOf } from './layout.ts'
import type { Target } from './service.ts'
import { type Area, ports, type Region } from './sites.ts'
import type { Topology } from './topology.ts'

export interface DataSet {
  readonly name: string
  /** The topology, restricted to this data set. */
  readonly topology: Topology
  /** The port on which the load clients and the stack's services have a control listener for it. */
  readonly controlPort: number
  /** The client areas that use it. */
  readonly areas: readonly Area[]
}

export type DataSets = readonly [DataSet, ...DataSet[]]

export function singleDataSet(name: string, topology: Topology): DataSets {
  return [{ name, topology, controlPort: ports.control, areas: areasOf(topology) }]
}

/** The part of the load that comes from `areas`. An area sends its full rate to each data set that it uses. */
export function loadFromAreas(load: Runbook['load'], areas: readonly Area[]): Runbook['load'] {
  const from = load.from.filter((area) => areas.includes(area))
  if (from.length === load.from.length) return load
  return { ...load, from, ...divideRates(load, from.length, load.from.length) }
}

export interface Member extends Target {
  readonly site: Region
  readonly role: MemberRole
  /** For a standby, if known. */
  readonly replication?: Replication | undefined
}

export interface Roles {
  /** The database servers. During a partition, more than one may claim to be primary. */
  readonly members: readonly Member[]
  /** The latest active epoch, if the stack has epochs. */
  readonly epoch?: number | undefined
  /** The state of each region for a drill's samples. Default: the highest role among its members. */
  readonly nodes?: Sample['nodes']
}

/** The highest epoch that a control plane knows. */
export interface EpochState {
  readonly epoch: number
  /** The region of its primary, once that is chosen. */
  readonly region: Region | null
  readonly isActive: boolean
  /** The regions that report that they accept writes. */
  readonly writableRegions: readonly Region[]
}

/** Selects the operations, events or samples of a data set. One that names no data set belongs to all of them. */
export function belongsTo(name: string): (entry: { readonly dataSet?: string | undefined }) => boolean {
  return ({ dataSet }) => dataSet === undefined || dataSet === name
}
