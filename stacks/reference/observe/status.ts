// Derives the status of each region from the responses of its controller, agent and gate.
import type { ContainerState, StackState } from '#protocol/stack-state.ts'
import { mapSites, siteKeys } from '#protocol/layout.ts'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { RecoveryWindow } from '#services/shared/reference/recovery.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Region } from '#protocol/sites.ts'
import { currentEpoch } from '../control/conditions.ts'
import type { ProbeResults } from './probes.ts'

export interface Observations extends ProbeResults {
  readonly topology: ReferenceTopology
  containersIn(site: Region): readonly ContainerState[]
}

export interface RegionStatus {
  /** The role in the current epoch. */
  readonly role: 'primary' | 'standby' | 'unknown'
  readonly containers: readonly ContainerState[]
  readonly controller: {
    readonly answers: boolean
    readonly holdsEpoch: boolean
    readonly busy: string | null
    readonly etcd: 'leader' | 'member' | 'unreachable' | 'unknown'
    readonly suspects: readonly string[]
  }
  readonly postgres: {
    readonly answers: boolean
    /** `primary`, `standby`, `rewinding` and so on; `unknown` if the agent does not respond. */
    readonly state: string
    readonly promised: number | null
    readonly following: string | null
    /** Bytes of WAL that the primary has and this standby has not flushed; null for the primary, or if unknown. */
    readonly lagBytes: number | null
  }
  readonly app: {
    readonly reads: 'ready' | 'stale' | 'not-ready' | 'unknown'
    readonly writes: 'ready' | 'not-ready' | 'unknown'
    readonly why: string | null
    readonly permit: 'valid' | 'none' | 'unknown'
  }
  readonly relayBehindMs: number | null
  /** Age of this region's oldest unreplicated attachment. Null if unknown; absent in a world without attachments. */
  readonly objectsBehindMs?: number | null
  /** Null if the store does not respond; absent in a world without backups. */
  readonly window?: RecoveryWindow | null
  readonly fenced: boolean
}

export interface WorldStatus extends Pick<StackState, 'dataSets'> {
  readonly topology: ReferenceTopology
  readonly epoch: {
    readonly number: number
    readonly state: string
    readonly primary: Region | null
    /** The region whose controller reports being the epoch's leader. */
    readonly holder: Region | null
  } | null
  readonly witness: (Pick<RegionStatus, 'containers' | 'controller'> & { readonly name: Region }) | null
  readonly regions: Readonly<Record<Region, RegionStatus>>
}

export function worldStatus(observed: Observations): WorldStatus {
  const { topology, dataSets, agents } = observed
  const epoch = epochOf(observed)
  const primary = epoch?.primary ?? null
  const primaryAgent = primary !== null && epoch?.state === 'active' ? (agents[primary] ?? null) : null
  const regions = mapSites(topology.regions, (region) => regionOf(observed, region, primary, primaryAgent))
  return { topology, dataSets, epoch, witness: witnessOf(observed), regions }
}

function epochOf(observed: Observations): WorldStatus['epoch'] {
  const regions = siteKeys(observed.controllers)
  const controllers = mapSites(regions, (region) => observed.controllers[region] ?? null)
  const current = currentEpoch({ controllers })
  if (current === null) return null
  const leader = regions.find(
    (region) => controllers[region]?.holdsEpoch === true && controllers[region].epoch?.epoch === current.epoch,
  )
  return {
    number: current.epoch,
    state: current.state,
    primary: current.primary,
    holder: leader ?? null,
  }
}

function regionOf(
  observed: Observations,
  region: Region,
  primary: Region | null,
  primaryAgent: AgentStatus | null,
): RegionStatus {
  const app = observed.apps[region] ?? null
  const why =
    app === null ? null : region === primary && app.writes.status !== 200 ? app.writes.reason : app.reads.reason
  const ready = { 200: 'ready', 203: 'stale' } as const
  return {
    role: primary === null ? 'unknown' : region === primary ? 'primary' : 'standby',
    containers: observed.containersIn(region),
    controller: controllerOf(observed, region),
    postgres: postgresOf(observed, region, primary, primaryAgent),
    app: {
      reads: app === null ? 'unknown' : (ready[app.reads.status as 200 | 203] ?? 'not-ready'),
      writes: app === null ? 'unknown' : app.writes.status === 200 ? 'ready' : 'not-ready',
      why,
      permit: app === null ? 'unknown' : app.isPermitted ? 'valid' : 'none',
    },
    relayBehindMs: app?.relayBehindMs ?? null,
    ...(observed.topology.attachments ? { objectsBehindMs: observed.objects[region] ?? null } : {}),
    ...(observed.topology.backups ? { window: observed.windows.find((each) => each.region === region) ?? null } : {}),
    fenced: observed.fence?.dataSets.some(({ fenced }) => fenced.includes(region)) ?? false,
  }
}

function witnessOf(observed: Observations): WorldStatus['witness'] {
  const { witness: name } = observed.topology
  return name === null
    ? null
    : { name, containers: observed.containersIn(name), controller: controllerOf(observed, name) }
}

function controllerOf(observed: Observations, region: Region): RegionStatus['controller'] {
  const status = observed.controllers[region] ?? null
  const leader = Object.values(observed.controllers)
    .map((each) => each?.etcd.leader ?? null)
    .find((each) => each !== null)
  const etcd =
    status === null ? 'unknown' : !status.etcd.reachable ? 'unreachable' : leader === region ? 'leader' : 'member'
  return {
    answers: status !== null,
    holdsEpoch: status?.holdsEpoch ?? false,
    busy: status?.move?.kind ?? null,
    etcd,
    suspects: status?.suspects.map((each) => `${each.region}: ${each.why}`) ?? [],
  }
}

function postgresOf(
  observed: Observations,
  region: Region,
  primary: Region | null,
  primaryAgent: AgentStatus | null,
): RegionStatus['postgres'] {
  const agent = observed.agents[region] ?? null
  return {
    answers: agent !== null,
    state:
      agent === null
        ? 'unknown'
        : !agent.consistent
          ? 'incomplete'
          : agent.empty
            ? 'disk lost'
            : !agent.responsive
              ? 'not responding'
              : agent.state,
    promised: agent?.promised ?? null,
    following: agent?.streaming === true ? agent.following : null,
    lagBytes: region === primary ? null : lagOf(region, primaryAgent, agent),
  }
}

/** Returns the lag in bytes. Prefers the standby's position as reported by the primary over the standby's own report. */
function lagOf(region: Region, primary: AgentStatus | null, standby: AgentStatus | null): number | null {
  const end = primary?.position?.lsn ?? null
  const flushed = primary?.followers.find((each) => each.region === region)?.flushLsn ?? standby?.position?.lsn ?? null
  if (end === null || flushed === null) return null
  const lag = Number(lsnToBigInt(end) - lsnToBigInt(flushed))
  // The positions are read at different times, so the difference can be negative.
  return Math.max(0, lag)
}
