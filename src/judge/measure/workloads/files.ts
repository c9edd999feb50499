// Determines which writes lost their files in a failover, and how old the copied files were.
import { isCopied, locationOf } from '#schema/record/app-state.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import type { AckedWrite } from '../history/operations.ts'
import { type DrillRecord, faultBefore } from '../record.ts'
import { isAccepted } from '../state/accepted-parts.ts'
import { type Place, sortArrivals } from './account.ts'

/**
 * Returns a place for each folder that gained a file for every write. A write has lost its file if it was sent after the
 * newest file that the successor received. That misses a write which was on its way at that moment, unless a path
 * reads its file.
 */
export function checkFiles({ evidence, runbook }: DrillRecord, acks: readonly AckedWrite[]): readonly Place[] {
  const { topology } = runbook
  const failovers = evidence.appState?.comparisons.filter(({ command }) => command === 'failover') ?? []
  return failovers
    .flatMap(({ items }) => items)
    .flatMap((item) => {
      const isLasting = isCopied(item) || (item.place === 'volume' && !isAccepted(item, topology))
      // A server's own files are unrelated to the number of writes, and its successor rewrites them.
      if (item.newFiles === undefined || !isLasting || item.isOfServer) return []
      const { count, listedMs, receivedMs, faultMs } = item.newFiles
      const { length } = acks.filter(({ doneMs }) => doneMs < listedMs)
      if (length < policy.minControlWrites || count < length) return []
      const unreplicated = acks.filter(({ sentMs, doneMs }) => sentMs > receivedMs && doneMs < faultMs)
      return { kind: 'files', name: locationOf(item), ...sortArrivals([], null), unreplicated, lost: [] }
    })
}

/** The time from the start of the last complete copy until the fault before a failover; undefined without one. */
export function copyAgeMsOf({ evidence, faults, steps, originNs }: DrillRecord): number | undefined {
  const failover = steps.findLast(({ action }) => action === 'failover')
  const { copiedMs } = evidence
  if (failover === undefined || copiedMs === undefined) return undefined
  const fault = faultBefore({ faults }, failover.fromNs)
  return Math.max(0, sinceMs(originNs, fault?.firstNs ?? failover.fromNs) - copiedMs)
}
