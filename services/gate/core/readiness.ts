// Pure rules that decide whether a region is ready for writes and whether its reads may be stale.
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { PostgresSnapshot } from './gate-commands.ts'
import { permittedEpoch, type Authority } from './authority.ts'

/** The gate's knowledge of the local Postgres, from polls and probe commits. */
export type Probe = Readonly<{
  isPrimary: boolean
  /** Epoch in which this node was promoted; 0 on a standby and with `commit: async`. */
  promotedEpoch: number
  /** When the last probe commit returned, monotonic ns; null: none yet. */
  committedNs: bigint | null
  /** Time of the last probe commit or, on a standby, of the last replay progress; null if none or if Postgres is down. */
  freshNs: bigint | null
}>

export const noProbe: Probe = { isPrimary: false, promotedEpoch: 0, committedNs: null, freshNs: null }

/**
 * Updates the probe state from a poll. An epoch's row becomes visible only after its commit reached a quorum, so finding
 * the row of this region's current epoch counts as a successful probe commit.
 *
 * @param hasReplayed whether replay has advanced since the previous poll
 * @param requestedNs start of the poll, in monotonic ns
 */
export function updateProbe(
  known: Probe,
  { isPrimary, epoch, region, confirmingEpoch }: PostgresSnapshot,
  { region: own, epoch: expected }: Authority,
  hasReplayed: boolean,
  requestedNs: bigint,
): Probe {
  if (!isPrimary) {
    return { isPrimary, promotedEpoch: 0, committedNs: null, freshNs: hasReplayed ? requestedNs : known.freshNs }
  }
  const isNew = known.committedNs === null && region === own && epoch === expected
  const { committedNs, freshNs } = isNew ? { committedNs: requestedNs, freshNs: requestedNs } : known
  return { isPrimary, promotedEpoch: confirmingEpoch, committedNs, freshNs }
}

export const probeValidMs = 1500

/** The primary commits a probe at least twice a second, so replay on a connected standby advances just as often. */
export const freshValidMs = 2000

export type Readiness = Readonly<{ ready: boolean; reason: string }>

/** Uses only local state, so that readiness does not depend on reaching a controller. */
export function readyForWrites(authority: Authority, probe: Probe, commit: CommitMode, nowNs: bigint): Readiness {
  const primary = authority.writeRegion?.region ?? null
  if (primary !== null && primary !== authority.region) return no(`the write region is ${primary}`)
  if (!probe.isPrimary) return no('Postgres in this region is not the primary')
  if (probe.committedNs === null) return no('no probe commit has returned yet')
  const ageMs = Number(nowNs - probe.committedNs) / 1e6
  if (ageMs > probeValidMs) return no(`the last probe commit returned ${Math.round(ageMs)} ms ago`)
  if (commit === 'async' && permittedEpoch(authority, nowNs) === null) return no('no valid permit')
  return { ready: true, reason: 'probe commits succeed' }
}

/**
 * Whether reads may return outdated data. An isolated region detects this locally: on a primary, commits get no quorum
 * (with `commit: async`, the permit expires); on a standby, replay stops.
 */
export function isStale(authority: Authority, probe: Probe, commit: CommitMode, nowNs: bigint): boolean {
  if (commit === 'async' && probe.isPrimary) return permittedEpoch(authority, nowNs) === null
  return probe.freshNs === null || Number(nowNs - probe.freshNs) / 1e6 > freshValidMs
}

function no(reason: string): Readiness {
  return { ready: false, reason }
}
