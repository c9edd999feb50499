// Reads that did not see a write which had been acknowledged before they were sent.
import { ackedWrites, type ClientOperation } from './history.ts'

/**
 * Standbys are allowed to return stale data, so this count does not affect the verdict.
 * @param operations must exclude reads of lost writes
 */
export function countStaleReads(operations: readonly ClientOperation[]): number {
  const ackedAt = new Map(ackedWrites(operations).map((ack) => [ack.writeId, ack.doneMs]))
  return operations.filter(
    (each) =>
      each.kind === 'read' && each.status === 404 && (ackedAt.get(each.key) ?? Number.POSITIVE_INFINITY) < each.sentMs,
  ).length
}
