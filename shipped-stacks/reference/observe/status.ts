// Values that the dashboard's headline and its regions both derive from the probes.
import type { Region } from '#schema/topology/sites.ts'
import type { ContainerState } from '#schema/world/stack-state.ts'
import { type EpochRecord, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { ProbeResults } from './probes.ts'

export interface Observations extends ProbeResults {
  readonly topology: ReferenceTopology
  readonly containersIn: (site: Region) => readonly ContainerState[]
}

export interface WorldStatus extends Observations {
  readonly epoch: EpochRecord | null
}

/** Lag below this is normal and is not reported. */
export const smallLagBytes = 1_048_576

export function isDormant({ state }: ContainerState): boolean {
  return state === 'dormant'
}

export function isFenced({ fence }: WorldStatus, region: Region): boolean {
  return fence?.dataSets.some(({ fenced }) => fenced.includes(region)) ?? false
}

/** `primary`, `standby`, `rewinding` and so on; `unknown` if the agent does not respond. */
export function postgresState({ agents }: WorldStatus, region: Region): string {
  const agent = agents[region]
  if (!agent) return 'unknown'
  if (!agent.consistent) return 'incomplete'
  if (agent.empty) return 'disk lost'
  return agent.responsive ? agent.state : 'not responding'
}

/** The region from which this one streams WAL, if any. */
export function upstreamOf({ agents }: WorldStatus, region: Region): Region | null {
  return agents[region]?.streaming === true ? agents[region].following : null
}

/**
 * Bytes of WAL that the primary has and this standby has not flushed; null for the primary, or if unknown. Prefers the
 * standby's position as reported by the primary over the standby's own report.
 */
export function lagBytesOf({ epoch, agents }: WorldStatus, region: Region): number | null {
  if (epoch?.state !== 'active' || epoch.primary === null || epoch.primary === region) return null
  const primary = agents[epoch.primary]
  const end = primary?.position?.lsn
  const flushed =
    primary?.followers.find((follower) => follower.region === region)?.flushLsn ?? agents[region]?.position?.lsn
  if (end === undefined || flushed === undefined) return null
  // The positions are read at different times, so the difference can be negative.
  return Math.max(0, Number(lsnToBigInt(end) - lsnToBigInt(flushed)))
}
