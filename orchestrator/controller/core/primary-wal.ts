// Tracks the last primary's WAL position over time (commit: async). Controllers relay positions to each other, so that
// a broken link does not cause data loss to be underestimated.
import type { ControllerHeartbeat } from '#services/shared/reference/heartbeat.ts'
import type { Region } from '#schema/topology/sites.ts'
import { comparePositions } from '#services/shared/reference/epoch.ts'
import type { ReceivedWal, State } from './state.ts'

/** Retention period and sampling interval of positions. */
const keepMs = 120_000
const sampleMs = 100

type WalTracking = Pick<State, 'directWal' | 'primaryWal'>

/** Records a position from the primary's own heartbeat. */
export function recordDirectWal({ directWal, primaryWal }: State, received: ReceivedWal): WalTracking {
  return {
    directWal: isNewer(received, directWal ?? undefined) ? received : directWal,
    primaryWal: remember(primaryWal, received),
  }
}

/**
 * Records a position relayed by another controller. It is not relayed again, because a circulating report would never
 * age.
 */
export function recordRelayedWal({ directWal, primaryWal }: State, received: ReceivedWal): WalTracking {
  return { directWal, primaryWal: remember(primaryWal, received) }
}

function remember(known: State['primaryWal'], received: ReceivedWal): State['primaryWal'] {
  const [before, last] = known.slice(-2)
  if (!isNewer(received, last)) return known
  // Always keep the latest position, which marks the end of the loss window.
  const isOneNode = last?.region === received.region && before?.region === received.region
  if (isOneNode && last.receivedMs - before.receivedMs < sampleMs) return known.toSpliced(-1, 1, received)
  const isOld = known[0] !== undefined && received.receivedMs - known[0].receivedMs > keepMs
  return (isOld ? known.slice(1) : known).concat([received])
}

/** Rejects duplicates, and the lower positions that a node reports after a rewind. */
function isNewer(received: ReceivedWal, last: ReceivedWal | undefined): boolean {
  if (last?.region !== received.region) return true
  const order = comparePositions(received, last)
  return order > 0 || (order === 0 && received.earliestMs > last.earliestMs)
}

export function walReportOf({ directWal, agents }: State, now: number): ControllerHeartbeat['lastPrimary'] {
  if (directWal === null) return null
  const { region, epoch, lsn, receivedMs, earliestMs } = directWal
  const primaryAtMs = agents[region]?.primaryAtMs ?? null
  return {
    region,
    epoch,
    lsn,
    receivedMsAgo: now - receivedMs,
    earliestMsAgo: now - earliestMs,
    primaryMsAgo: primaryAtMs === null ? null : now - primaryAtMs,
  }
}

/** The times at which other controllers last observed `region` as primary. */
export function relayedPrimaryTimesMs({ controllers }: State, region: Region): readonly number[] {
  return Object.values(controllers).flatMap((view) => {
    const report = view?.heartbeat.lastPrimary
    return report?.region === region && report.primaryMsAgo !== null ? [view!.receivedMs - report.primaryMsAgo] : []
  })
}
