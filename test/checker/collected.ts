// Determines which planned operations were collected and which are missing.
import { hasEpochs, toOp, type DrillFiles, type Op } from './files.ts'

const lateNs = 100e6

export interface Span {
  readonly from: number
  readonly to: number
}

export interface AreaOperations {
  readonly planned: number
  /** Deduplicated and sorted by sequence number, followed by the probes. Excludes duplicates that contradict each other. */
  readonly operations: readonly Op[]
  readonly missing: number
  /** Number of duplicate records. */
  readonly repeated: number
  /** Number of records with an unplanned sequence number or a time outside the load period. */
  readonly outside: number
  readonly late: number
  readonly shed: number
  /** The time range of each run of missing operations. */
  readonly missingSpans: readonly Span[]
}

/** Spans that only touch do not overlap. */
export function overlaps(left: Span, right: Span): boolean {
  return left.from < right.to && right.from < left.to
}

export function isLate(op: Op): boolean {
  return !op.isProbe && op.started !== null && op.started - op.intended > lateNs
}

/** Drops probes, shed operations and late ok operations, and sorts the rest by scheduled time. */
export function windowOperations(operations: readonly Op[]): readonly Op[] {
  return operations
    .filter((op) => !op.isProbe && !op.shed && (op.outcome !== 'ok' || !isLate(op)))
    .sort((left, right) => left.intended - right.intended || left.seq - right.seq)
}

/** `operations` must be sorted by sequence number. */
function spansOfMissing(operations: readonly Op[], planned: number, load: Span): readonly Span[] {
  const ends = [...operations, { seq: planned, intended: load.to }]
  return ends.flatMap(({ seq, intended }, index) => {
    const before = operations[index - 1]
    return seq === (before?.seq ?? -1) + 1 ? [] : [{ from: before?.intended ?? load.from, to: intended }]
  })
}

/** Detects an inconsistent record, which is treated as missing. */
function isImpossible(
  { intended, started, sent, done, outcome, isWrite, id, epoch }: Op,
  needsEpoch: boolean,
): boolean {
  const turned = started ?? intended
  const written = sent ?? turned
  if (turned < intended || written < turned || done < written) return true
  const lacks = sent === null || (needsEpoch && isWrite && (id === null || epoch === null))
  return outcome === 'ok' && lacks
}

/** Fails the reads that got a 404 from an app that is still starting. `operations` must be sorted by sequence number. */
function withStartingApp(operations: readonly Op[]): readonly Op[] {
  let dividers = 0
  const parts = Map.groupBy(operations, (op) => (op.outcome === 'ok' && !op.isStale ? ++dividers : dividers))
  return [...parts.values()].flatMap((part) => {
    if (!part.some((op) => op.outcome !== 'ok' && op.is404)) return part
    return part.map((op): Op => (op.isStale && op.is404 ? { ...op, outcome: 'failed', isStale: false } : op))
  })
}

/** Without a planned count, the entire load of an area counts as missing. */
export function collectUnplanned(count: number, load: Span): AreaOperations {
  const nothing = { repeated: 0, outside: 0, late: 0, shed: 0 }
  return { planned: count, operations: [], missing: count, ...nothing, missingSpans: [load] }
}

/** Excludes operations whose sequence number or scheduled time is outside the plan. */
export function collectArea(area: string, planned: number, files: DrillFiles, load: Span): AreaOperations {
  const origin = BigInt(files.record.originNs)
  const bySeq = new Map<number, Op>()
  const disputed = new Set<number>()
  const probes = new Map<number, Op>()
  let outside = 0
  let repeated = 0
  for (const line of files.operations) {
    if (line.area !== area) continue
    const op = toOp(line, origin)
    if (op.isProbe) {
      probes.set(op.seq, op)
      continue
    }
    const isAfterLoad = line.seq >= planned && op.intended >= load.to
    if (isAfterLoad) continue
    if (line.seq < 0 || line.seq >= planned || op.intended < load.from || op.intended >= load.to) outside += 1
    else if (isImpossible(op, hasEpochs(files.record))) continue
    else {
      const first = bySeq.get(line.seq)
      if (first === undefined) bySeq.set(line.seq, op)
      else repeated += 1
      if (first !== undefined && JSON.stringify(first) !== JSON.stringify(op)) disputed.add(line.seq)
    }
  }
  for (const seq of disputed) bySeq.delete(seq)
  const operations = withStartingApp([...bySeq.values()].sort((left, right) => left.seq - right.seq))
  return {
    planned,
    operations: [...operations, ...[...probes.values()].sort((left, right) => left.seq - right.seq)],
    missing: planned - operations.length,
    repeated,
    outside,
    late: operations.filter((op) => isLate(op)).length,
    shed: operations.filter(({ shed }) => shed).length,
    missingSpans: spansOfMissing(operations, planned, load),
  }
}
