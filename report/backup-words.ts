// What became of archive and backups in a drill, from the events of agents and controllers. It is told, and no figure is computed from it.
import type { Journal } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { formatMs } from '#runbook/objectives.ts'

const told: ReadonlySet<string> = new Set([
  'agent-archive-behind',
  'agent-backup-failed',
  'agent-backup-refused',
  'agent-backup-fetched',
  'restore-failed',
])

/** A sentence for each thing that a reader has to know, with its time; what is said again is left out. @param events in order of time */
export function backupTexts(events: readonly TimelineEvent[], { t0 }: Pick<Journal, 't0'>): readonly string[] {
  const firsts = Map.groupBy(
    events.filter(({ kind }) => told.has(kind)),
    ({ reason }) => reason,
  )
  return [...firsts].flatMap(([reason, [first]]) => {
    if (first === undefined) return []
    const ms = t0 === null ? null : Number(BigInt(first.atNs) - BigInt(t0.ns)) / 1e6
    const when = ms === null ? 'Backups' : `${formatMs(Math.abs(ms))} ${ms < 0 ? 'before' : 'after'} t0`
    const tookMs = first.detail?.['tookMs']
    return [`${when}: ${reason}${typeof tookMs === 'number' ? `, in ${formatMs(tookMs)}` : ''}.`]
  })
}
