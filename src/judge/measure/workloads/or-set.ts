// The model of `or-set`, an observed-remove set (Shapiro et al., "A comprehensive study of Convergent and Commutative
// Replicated Data Types", 2011). Each element is inserted once.
import { indexEarlierReads, precedes, replicaOf, unexpectedValue } from './model.ts'
import type { Answer, KeyHistory, Model, Read, Step, Write } from './model.ts'

export function orSetModel({ writes, reads, finals, isComplete }: KeyHistory): Model {
  const inserts = new Map(writes.filter(({ type }) => type === 'insert').map((write) => [write.value, write]))
  const removes = Map.groupBy(
    writes.filter(({ type }) => type === 'remove'),
    ({ value }) => value,
  )
  const readAtReplica = indexEarlierReads(reads, replicaOf)
  const readInSession = indexEarlierReads(reads, ({ area }) => area)

  /** Proof that the replica had the element. Without it, the remove may legitimately have had no effect. */
  const proofOfElement = (remove: Write): Step | undefined => {
    const insert = inserts.get(remove.value)
    const isLocal = insert !== undefined && precedes(insert, remove) && replicaOf(insert) === replicaOf(remove)
    return isLocal ? insert : readAtReplica(remove, Number(remove.value))
  }

  const reflects = (read: Read, write: Write): Answer => {
    const element = Number(write.value)
    const mayHaveApplied = ({ outcome, sentMs }: Write): boolean => outcome !== 'failed' && sentMs <= read.doneMs
    if (read.values.includes(element))
      return write.type === 'insert' ? 'yes' : proofOfElement(write) ? 'no' : 'undetermined'
    if (write.type === 'insert')
      return !isComplete || removes.get(element)?.some(mayHaveApplied) ? 'undetermined' : 'no'
    // An element is also absent before its insert arrives.
    return mayHaveApplied(write) && (finals.includes(read) || readInSession(read, element)) ? 'yes' : 'undetermined'
  }

  return {
    interpret: (read) => ({
      reflects: (write) => reflects(read, write),
      findings: read.values.flatMap((element, index) => {
        const insert = inserts.get(element)
        if (insert === undefined) return isComplete ? [unexpectedValue(read, element)] : []
        if (read.values.indexOf(element) === index) return []
        return [{ kind: 'duplicated-writes', summary: `Element ${element} is listed twice.`, steps: [insert, read] }]
      }),
    }),
    fate(write, inFinals) {
      const element = Number(write.value)
      if (inFinals === 'undetermined' && write.type === 'insert')
        return removes.has(element) ? 'overwritten' : { doubt: 'an unrecorded remove may explain an absent element' }
      if (inFinals !== 'no') return 'kept'
      const steps = [proofOfElement(write) ?? write, write, ...(removes.get(element) ?? []), ...finals]
      return write.type === 'insert'
        ? { kind: 'missing-writes', summary: `Element ${element} was inserted and not removed, but is absent.`, steps }
        : { kind: 'resurrected-elements', summary: `Element ${element} was removed, but is present at the end.`, steps }
    },
  }
}
