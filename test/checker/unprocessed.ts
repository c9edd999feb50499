// Finds the missing writes that a worker may still store.
import type { DrillFiles } from './files.ts'

export function unprocessedKeys({
  record: { stack, evidence },
  operations,
  finalReads,
}: DrillFiles): ReadonlySet<string> {
  const stored = new Set(finalReads.primary?.keys)
  const acks = operations
    .filter(({ kind, outcome }) => kind === 'write' && outcome === 'ok')
    .sort((left, right) => Number(BigInt(left.doneNs) - BigInt(right.doneNs)))
  const has202 = acks.some(({ status }) => status === 202)
  const signs = [
    stack?.effect?.isRead,
    has202 && stack?.isReadIndirectly,
    finalReads.isDeferred && (has202 || !stored.has(acks.at(-1)?.key ?? '')),
  ]
  if (finalReads.primary === null || !signs.includes(true)) return new Set()

  const { byKey = {}, backlog, doubt } = evidence?.effects ?? {}
  const keys = new Set(acks.flatMap(({ key }) => (stored.has(key) || byKey[key]?.foundNs ? [] : key)))
  for (const { kind, outcome, stale, key } of operations)
    if (stack?.isReadIndirectly && kind === 'read' && outcome === 'ok' && !stale) keys.delete(key)
  const last = acks.findLast(({ key }) => !byKey[key]?.foundNs)
  const isOvertaken =
    last !== undefined && acks.some(({ key, sentNs }) => byKey[key]?.count && BigInt(sentNs ?? 0) > BigInt(last.doneNs))
  return backlog === 0 && doubt === null && isOvertaken ? new Set() : keys
}
