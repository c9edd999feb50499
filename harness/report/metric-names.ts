// Maps journal paths to readable metric names.
import type { Journal } from '#protocol/journal.ts'

const names: readonly (readonly [RegExp, (...found: readonly string[]) => string])[] = [
  [/^firstWriteMs$/, () => 'first write'],
  [/^restoredMs$/, () => 'restored'],
  [/^longestGapMs$/, () => 'longest gap'],
  [/^failed$/, () => 'failed requests'],
  [/^areas\.([\w-]+)\.firstWriteMs$/, (_, area) => `first write from ${area}`],
  [/^areas\.([\w-]+)\.restoredMs$/, (_, area) => `restored from ${area}`],
  [/^rto\.(.+)$/, (_, rest = '') => `RTO ${labelFor(rest)}`],
  [/^outage\.longestMs$/, () => 'longest gap'],
  [/^failback\.outageMs$/, () => 'failback gap'],
  [/^failback\.failed$/, () => 'failback failed'],
  [/^rpo\.([^.]+)(\.lostCount)?$/, (_, store) => `lost in ${store}`],
  [/^rpo\.([^.]+)\.windowMs$/, (_, store) => `RPO window of ${store}`],
  [/^splitBrain(\.\w+)?$/, () => 'split brain'],
  [/^requests(\.\w+)?$/, () => 'requests'],
  [/^duplicates\.delivered$/, () => 'events delivered twice'],
  [/^duplicates\.appliedTwice$/, () => 'events applied twice'],
  [/^falseFailovers$/, () => 'false failovers'],
  [/^staleReads$/, () => 'stale reads'],
]

function labelFor(path: string): string {
  for (const [pattern, name] of names) {
    const found = pattern.exec(path)
    if (found !== null) return name(...found)
  }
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
