// Pure state of the gate's right to write: its permit, the write region and the epoch that fences both.
import type { Permit, WriteRegion } from '#services/shared/reference/permit.ts'
import type { Region } from '#schema/topology/sites.ts'

export type Authority = Readonly<{
  region: Region
  /** Highest epoch received in a permit or write region update; 0 if none. */
  epoch: number
  permit: Readonly<{ epoch: number; untilNs: bigint }> | null
  writeRegion: WriteRegion | null
  /** Monotonic time (ns) at which the last write region update becomes stale. */
  freshUntilNs: bigint
}>

export type AuthorityUpdate = Readonly<{ accepted: boolean; authority: Authority }>

export function noAuthority(region: Region): Authority {
  return { region, epoch: 0, permit: null, writeRegion: null, freshUntilNs: 0n }
}

/**
 * Refuses a permit with a stale epoch, or one issued to another region or another run of this process.
 * Validity is counted from the time of the request, so network delay cannot extend it.
 */
export function acceptPermit(authority: Authority, offeredPermit: Permit, run: string): AuthorityUpdate {
  const { dataSet, epoch, region, request, validForMs } = offeredPermit
  if (epoch < authority.epoch || region !== authority.region || request.run !== run)
    return { accepted: false, authority }
  const permit = { epoch, untilNs: BigInt(request.atNs) + nanoseconds(validForMs) }
  return { accepted: true, authority: { ...authority, epoch, permit, writeRegion: { dataSet, epoch, region } } }
}

function nanoseconds(ms: number): bigint {
  return BigInt(Math.round(ms * 1e6))
}

/** @param validForMs how long the update is considered fresh */
export function acceptWriteRegion(
  authority: Authority,
  writeRegion: WriteRegion,
  nowNs: bigint,
  validForMs: number,
): AuthorityUpdate {
  if (writeRegion.epoch < authority.epoch) return { accepted: false, authority }
  const isOwnPermit = authority.permit?.epoch === writeRegion.epoch && writeRegion.region === authority.region
  return {
    accepted: true,
    authority: {
      ...authority,
      epoch: writeRegion.epoch,
      permit: isOwnPermit ? authority.permit : null,
      writeRegion,
      freshUntilNs: nowNs + nanoseconds(validForMs),
    },
  }
}

/**
 * Records that the local Postgres was promoted in `epoch`, as shown by the names of its synchronous standbys. This is
 * equivalent to a write region update and may arrive sooner. It does not grant a permit.
 */
export function acceptPromotion(authority: Authority, dataSet: string, epoch: number): AuthorityUpdate {
  if (epoch <= authority.epoch) return { accepted: false, authority }
  const writeRegion = { dataSet, epoch, region: authority.region }
  return { accepted: true, authority: { ...authority, epoch, permit: null, writeRegion } }
}

/** The epoch of a permit that is valid now; null without one. */
export function permittedEpoch({ permit }: Authority, nowNs: bigint): number | null {
  return permit !== null && nowNs < permit.untilNs ? permit.epoch : null
}

/**
 * Returns the epoch under which the cache may be used, or null if it must be bypassed. The primary region needs a valid
 * permit; a standby region needs a fresh write region update.
 */
export function cacheEpoch(authority: Authority, nowNs: bigint): number | null {
  const permitted = permittedEpoch(authority, nowNs)
  if (permitted !== null) return permitted
  const isElsewhere = authority.writeRegion !== null && authority.writeRegion.region !== authority.region
  return isElsewhere && nowNs < authority.freshUntilNs ? authority.epoch : null
}

/** The last known write region; null before the first update. */
export function knownPrimary(authority: Authority): Region | null {
  return authority.writeRegion?.region ?? null
}
