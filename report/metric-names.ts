// Maps journal paths to readable metric names.
import type { Journal } from '#protocol/journal.ts'
import { storeLabels } from '#protocol/stores.ts'

const storeNamed = (name = ''): string => new Map<string, string>(Object.entries(storeLabels)).get(name) ?? name

const names: readonly (readonly [RegExp, (...found: readonly string[]) => string])[] = [
  [/^firstWriteMs$/, () => 'first write'],
  [/^restoredMs$/, () => 'restored'],
  [/^longestGapMs$/, () => 'longest gap'],
  [/^failed$/, () => 'failed requests'],
  [/^areas\.(\w+)\.firstWriteMs$/, (_, area) => `first write from ${area}`],
  [/^areas\.(\w+)\.restoredMs$/, (_, area) => `restored from ${area}`],
  [/^rto\.(.+)$/, (_, rest = '') => `RTO ${labelFor(rest)}`],
  [/^outage\.longestMs$/, () => 'longest gap'],
  [/^failback\.outageMs$/, () => 'failback gap'],
  [/^failback\.failed$/, () => 'failback failed'],
  [/^rpo\.(\w+)(\.lostCount)?$/, (_, store) => `lost in ${storeNamed(store)}`],
  [/^rpo\.(\w+)\.windowMs$/, (_, store) => `RPO window of ${storeNamed(store)}`],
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
export function metricLabel({ incidents }: Pick<Journal, 'incidents'>, path: string): string {
  const [, index, rest] = /^incidents\[(\d+)\]\.(.+)$/.exec(path) ?? []
  const incident = index === undefined ? undefined : incidents[Number(index)]
  return incident === undefined || rest === undefined ? labelFor(path) : `${labelFor(rest)} (${incident.id})`
}
