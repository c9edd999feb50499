// Maps journal paths to readable metric names.
import type { Journal } from '#schema/journal/journal.ts'

const names: readonly (readonly [RegExp, replacement: string])[] = [
  [/^firstWriteMs$/, 'first write'],
  [/^restoredMs$/, 'restored'],
  [/^(longestGapMs|outage\.longestMs)$/, 'longest gap'],
  [/^failed$/, 'failed requests'],
  [/^areas\.([\w-]+)\.firstWriteMs$/, 'first write from $1'],
  [/^areas\.([\w-]+)\.restoredMs$/, 'restored from $1'],
  [/^failback\.outageMs$/, 'failback gap'],
  [/^failback\.failed$/, 'failback failed'],
  [/^rpo\.([^.]+)(\.lostCount)?$/, 'lost writes in $1'],
  [/^rpo\.([^.]+)\.windowMs$/, 'RPO window of $1'],
  [/^splitBrain(\.\w+)?$/, 'split brain'],
  [/^requests(\.\w+)?$/, 'requests'],
  [/^duplicates\.delivered$/, 'events delivered twice'],
  [/^duplicates\.appliedTwice$/, 'events applied twice'],
  [/^falseFailovers$/, 'false failovers'],
  [/^staleReads$/, 'stale reads'],
]

function labelFor(path: string): string {
  if (path.startsWith('rto.')) return `RTO ${labelFor(path.slice('rto.'.length))}`
  for (const [pattern, replacement] of names) if (pattern.test(path)) return path.replace(pattern, replacement)
  return path
}

/** Returns a label such as `RTO restored`, or `restored (ID)` for an incident. Falls back to the path. */
export function metricLabel({ incidents, stack }: Journal, journalPath: string): string {
  const path = journalPath.replace(
    /(?<=\brpo\.)[^.]+/,
    (store) => stack.stores.find(({ name }) => name === store)?.label ?? store,
  )
  const [, index, rest] = /^incidents\[(\d+)\]\.(.+)$/.exec(path) ?? []
  const incident = index === undefined ? undefined : incidents[Number(index)]
  return incident === undefined || rest === undefined ? labelFor(path) : `${labelFor(rest)} (${incident.id})`
}
