// Checks the history of one key, for any data type. The session guarantees are from Terry et al., "Session Guarantees
// for Weakly Consistent Replicated Data", 1994.
import { formatMs } from '#schema/values.ts'
import { isAcked } from '../history/operations.ts'
import {
  type Answer,
  type Fate,
  type Finding,
  type KeyHistory,
  type Model,
  precedes,
  type Read,
  type Write,
} from './model.ts'
import { describeWrite } from './timeline.ts'

/** A read with the writes that it provably reflects and lacks, both sorted by `doneMs`. */
export interface Sample {
  readonly read: Read
  readonly reflected: readonly Write[]
  readonly lacked: readonly Write[]
}

interface KeyResult {
  readonly findings: readonly Finding[]
  readonly staleAgesMs: readonly number[]
  /** The fates of the acknowledged writes, and of lost writes with an unknown outcome that a client had read. */
  readonly fates: readonly { readonly write: Write; readonly fate: Fate }[]
  /** Here `lacked` has only acknowledged writes that a final read reflects, because the others never arrive. */
  readonly samples: readonly Sample[]
}

/** @param unreadable why a replica has no final read, or null. That replica may have the writes that the others lack. */
export function checkKey(history: KeyHistory, model: Model, unreadable: string | null): KeyResult {
  const writes = history.writes.toSorted((left, right) => left.doneMs - right.doneMs)
  const distinct = new Map<string, Finding>()
  const sample = (read: Read): Sample => {
    const { reflects, findings } = model.interpret(read)
    const { yes: reflected = [], no: lacked = [] } = Object.groupBy(writes, reflects)
    for (const finding of [...findings, ...impossibleWrites(read, reflected)])
      if (!distinct.has(finding.summary)) distinct.set(finding.summary, finding)
    return { read, reflected, lacked }
  }
  const samples = history.reads.map(sample)
  const finals = history.finals.map(sample)
  const inFinals = (write: Write): Answer => {
    if (finals.some(({ reflected }) => reflected.includes(write))) return 'yes'
    return finals.every(({ lacked }) => lacked.includes(write)) ? 'no' : 'undetermined'
  }

  const findings = [...distinct.values(), ...sessionViolations(samples)]
  const staleAgesMs: number[] = []
  for (const { read, lacked } of samples) {
    // Ignore writes that were lost for good. Otherwise one lost write would make all later reads stale, with ages that
    // reveal nothing about replication lag.
    const oldest = lacked.find((write) => precedes(write, read) && (unreadable !== null || inFinals(write) !== 'no'))
    if (oldest === undefined) continue
    const ageMs = read.sentMs - oldest.doneMs
    const summary = `A read lacks the ${describeWrite(oldest)}, acknowledged ${formatMs(ageMs)} earlier.`
    staleAgesMs.push(ageMs)
    findings.push({ kind: 'stale-reads', summary, steps: [oldest, read] })
  }

  const fateOf = (write: Write): Fate => {
    if (unreadable === null) return model.fate(write, inFinals(write))
    const fate = finals.length > 0 ? model.fate(write, inFinals(write)) : null
    return typeof fate === 'string' ? fate : { doubt: unreadable }
  }
  const vanished = writes.flatMap((write) => {
    // An absent element does not prove that a remove took effect.
    if (write.outcome !== 'unknown' || write.type === 'remove') return []
    const witness = samples.find(({ reflected }) => reflected.includes(write))?.read
    const fate = witness && fateOf(write)
    if (witness === undefined || typeof fate !== 'object' || 'doubt' in fate) return []
    const summary = `${fate.summary} The write had an unknown outcome, but a client read it.`
    return { write, fate: { ...fate, summary, steps: [witness, ...fate.steps] } }
  })
  const isLasting = (write: Write): boolean => isAcked(write) && inFinals(write) === 'yes'
  return {
    findings,
    staleAgesMs,
    fates: [...writes.filter(isAcked).map((write) => ({ write, fate: fateOf(write) })), ...vanished],
    samples: samples.map((observed) => ({ ...observed, lacked: observed.lacked.filter(isLasting) })),
  }
}

function* impossibleWrites(read: Read, reflected: readonly Write[]): Generator<Finding> {
  for (const write of reflected) {
    if (write.outcome !== 'failed' && !precedes(read, write)) continue
    const problem =
      write.outcome === 'failed' ? 'was reported as failed, but took effect' : 'was read before it was sent'
    yield { kind: 'unexpected-values', summary: `The ${describeWrite(write)} ${problem}.`, steps: [write, read] }
  }
}

/**
 * Finds violations of the session guarantees. A session is a client area. Its operations may overlap, and overlapping
 * operations have no order.
 */
function* sessionViolations(samples: readonly Sample[]): Generator<Finding> {
  for (const [area, session] of Map.groupBy(samples, ({ read }) => read.area)) {
    const firstReads = new Map<Write, Read>()
    for (const { read, reflected, lacked } of session) {
      const own = lacked.find((write) => write.area === area && precedes(write, read))
      if (own !== undefined) {
        const summary = `A read from ${area} lacks that area's own ${describeWrite(own)}.`
        yield { kind: 'read-your-writes', summary, steps: [own, read] }
      }
      const reverted = lacked.find((write) => precedes(firstReads.get(write), read))
      if (reverted !== undefined) {
        const summary = `A read from ${area} lacks the ${describeWrite(reverted)}, which an earlier read reflected.`
        yield { kind: 'monotonic-reads', summary, steps: [reverted, firstReads.get(reverted) as Read, read] }
      }
      for (const write of reflected)
        if (read.doneMs < (firstReads.get(write)?.doneMs ?? Infinity)) firstReads.set(write, read)
    }
  }
}
