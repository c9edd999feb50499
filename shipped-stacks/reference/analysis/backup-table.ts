// Lists a drill's backup and WAL archive events. They do not affect any metric.
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { formatMs } from '#schema/values.ts'
import type { ResultTable } from '#schema/journal/consistency.ts'
import { sinceMs } from '#schema/nanoseconds.ts'

const reportedKinds: ReadonlySet<string> = new Set([
  'agent-archive-behind',
  'agent-backup-failed',
  'agent-backup-refused',
  'agent-backup-fetched',
  'object-damaged',
  'object-repaired',
  'restore-failed',
])

/** Has one row for each distinct message. @param events in chronological order */
export function backupTable(events: readonly TimelineEvent[], loadFromNs: bigint): ResultTable {
  const firsts = Map.groupBy(
    events.filter(({ kind }) => reportedKinds.has(kind)),
    // One disk fault can damage thousands of objects.
    ({ source, site, kind, reason }) => (source === 'objects' ? `${site} ${kind}` : reason),
  )
  const rows = [...firsts.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return []
    let text = first.reason
    if (first.source === 'objects' && others.length > 0) text += ` (and ${others.length} more)`
    const tookMs = first.detail?.['tookMs']
    if (typeof tookMs === 'number') text += `, in ${formatMs(tookMs)}`
    return [[formatMs(sinceMs(loadFromNs, first.atNs)), text]]
  })
  return { title: 'Backups', note: 'Times are from the start of the load.', columns: ['time', 'event'], rows }
}
