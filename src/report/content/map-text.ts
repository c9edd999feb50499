// The words for a map's rows and cells, which all reports share.
import {
  effectColumn,
  type MapCase,
  type MapCell,
  type MapRow,
  slowRoundTripMs,
  type Use,
} from '#schema/journal/map.ts'
import { formatMs } from '#schema/values.ts'

export const flagLabels: Readonly<Record<MapCell['flags'][number], string>> = {
  collateral: 'never uses this dependency',
  'misleading-status': 'misleading status',
  'optional-until-silent': 'works if the dependency is down, but not if it is silent',
  'not-recovered': 'did not recover',
}

export function formatCase({ caller, callee, fault }: MapCase): string {
  return caller === null ? `${callee} ${fault.replace('-', ' ')}` : `${caller} → ${callee} ${fault}`
}

export function formatCell({ request, behavior, status, latencyMs }: MapCell): string {
  if (behavior === 'hangs' && request === effectColumn) return 'stuck'
  if (behavior === 'slow' && latencyMs !== null) return `slow ${(latencyMs / 1000).toFixed(1)} s`
  return status === null ? behavior : `${behavior} ${status}`
}

/** The recovery of the slowest request. An effect counts only if the fault delayed it, because it always takes time. */
export function recoveryOf({ cells }: MapRow): number | 'never' | 'unknown' {
  if (cells.some(({ flags }) => flags.includes('not-recovered'))) return 'never'
  if (cells.some(({ recoveryMs }) => recoveryMs === null)) return 'unknown'
  const counted = cells.filter(({ request, behavior }) => request !== effectColumn || behavior !== 'ok')
  return Math.max(0, ...counted.map(({ recoveryMs }) => recoveryMs!))
}

/** Names the services that took longer than the requests. */
export function formatRecovery(row: MapRow): string {
  const recovery = recoveryOf(row)
  if (recovery !== 'never' && row.serviceRecovery !== undefined) {
    const { result, services } = row.serviceRecovery
    return services.length === 0 ? result : `${result} (${services.join(', ')})`
  }
  if (typeof recovery === 'string') return recovery
  return recovery === 0 ? 'at once' : formatMs(recovery)
}

/** The estimated latency of a request if the dependency were in another region. */
export function formatRemoteLatency(latencyMs: number, { roundTrips }: Use): string {
  return formatMs(latencyMs + roundTrips * slowRoundTripMs)
}

/** The one reason why the row shows nothing; undefined if it does. */
export function whyUnmeasured({ cells, caller, hasUnobservedJobs }: MapRow): string | undefined {
  if (hasUnobservedJobs && cells.every(({ behavior }) => behavior === 'ok'))
    return `requests work, but the jobs of ${caller} were not observed`
  const reason = cells[0]?.reason
  const isAlike = (cell: MapCell) => ['unknown', 'untested'].includes(cell.behavior) && cell.reason === reason
  return cells.every(isAlike) ? reason : undefined
}
