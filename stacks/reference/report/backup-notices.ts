// Describes a drill's backup and WAL archive events. These notices do not affect any metric.
import type { Journal } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { formatMs } from '#protocol/values.ts'

const reportedKinds: ReadonlySet<string> = new Set([
  'agent-archive-behind',
  'agent-backup-failed',
  'agent-backup-refused',
  'agent-backup-fetched',
  'object-damaged',
  'object-repaired',
  'restore-failed',
])

/** Returns one timestamped sentence for each distinct message. @param events in chronological order */
export function describeBackupEvents(events: readonly TimelineEvent[], { t0 }: Pick<Journal, 't0'>): readonly string[] {
  const firsts = Map.groupBy(
    events.filter(({ kind }) => reportedKinds.has(kind)),
    // One disk fault can damage thousands of objects.
    ({ source, site, kind, reason }) => (source === 'objects' ? `${site} ${kind}` : reason),
  )
  return [...firsts.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return []
    const reason =
      first.reason + (first.source === 'objects' && others.length > 0 ? ` (and ${others.length} more)` : '')
    const ms = t0 === null ? null : Number(BigInt(first.atNs) - BigInt(t0.ns)) / 1e6
    const when = ms === null ? 'Backups' : `${formatMs(Math.abs(ms))} ${ms < 0 ? 'before' : 'after'} t0`
    const tookMs = first.detail?.['tookMs']
    return [`${when}: ${reason}${typeof tookMs === 'number' ? `, in ${formatMs(tookMs)}` : ''}.`]
  })
}
