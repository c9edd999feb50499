// Computes each incident's metrics, and detects outages between incidents.
import { observationEnds, type Cause } from './causes.ts'
import { isLate, overlaps, type AreaOperations, type Span } from './collected.ts'
import { nanoseconds, type Ack, type DrillFiles, type Op } from './files.ts'
import { longestGap, type Gap } from './gaps.ts'
import {
  outcomeTime,
  isFailedOrSlow,
  newEpochLowerBound,
  newEpochAcks,
  computeRecovery,
  windowsOf,
  type RecoveryResult,
  type Thresholds,
} from './restored.ts'

const maxDisturbedRatio = 0.1
const warmUp = 5e9
/** Client lateness up to this long is tolerated even above `maxDisturbedRatio`. */
const toleratedLatenessNs = 1e9

/** The checker's view of a drill. Times are in ns since the origin. */
export interface Drill {
  readonly files: DrillFiles
  readonly load: Span
  readonly thresholds: Thresholds
  readonly areas: ReadonlyMap<string, AreaOperations>
  /** Sorted by area and sequence number. */
  readonly operations: readonly Op[]
  readonly acks: readonly Ack[]
  readonly causes: readonly Cause[]
  /** IDs of orders lost in Postgres. Failed reads of them count as data loss, not as an outage. */
  readonly lostIds: ReadonlySet<string>
}

/** A duration and its uncertainty, in ns. */
export interface Estimate {
  readonly at: number
  readonly resolution: number
}

export interface IncidentMetrics {
  readonly cause: Cause
  readonly until: number
  readonly areas: ReadonlyMap<string, RecoveryResult | null>
  /** End of each area's observation period; Infinity if service did not recover or operations are missing. */
  readonly horizons: ReadonlyMap<string, number>
  readonly restored: RecoveryResult | null
  readonly firstWrite: Estimate | null
  readonly gap: (Estimate & { readonly isOpen: boolean }) | null
  readonly failed: number | null
}

/** If the client was late, a failure still counts against the service, but the latency does not. */
function reflectsService(op: Op): boolean {
  return op.outcome !== 'ok' || !isLate(op)
}

/** Drops shed operations and reads of lost orders, and sorts the rest by scheduled time. */
export function relevantOperations(operations: readonly Op[], lostIds: ReadonlySet<string>): readonly Op[] {
  return operations
    .filter((op) => !op.shed && (op.isWrite || op.status !== 404 || !lostIds.has(op.key)))
    .sort((left, right) => left.intended - right.intended || left.seq - right.seq)
}

function epochAt({ acks, files }: Drill, t0: number): number {
  const origin = BigInt(files.record.originNs)
  const taken = files.timeline.flatMap(({ kind, epoch, atNs }) =>
    kind === 'epoch-taken' && epoch !== undefined && nanoseconds(atNs, origin) <= t0 ? [epoch] : [],
  )
  const acked = acks.filter(({ done }) => done <= t0).map(({ epoch }) => epoch)
  return [...taken, ...acked].reduce((highest, each) => Math.max(highest, each), files.record.epochBefore?.epoch ?? 0)
}

/** Selects an incident's epochs. Excludes those taken after a later cause, if the old epoch served writes before it. */
function newEpochs(drill: Drill, t0: number): (epoch: number) => boolean {
  const epoch = epochAt(drill, t0)
  const asBefore = drill.acks.filter((ack) => ack.sent > t0 && ack.epoch <= epoch)
  const ends = drill.causes.map((cause) => cause.t0).filter((at) => at > t0 && asBefore.some(({ done }) => done < at))
  const last = ends.length === 0 ? Infinity : epochAt(drill, Math.min(...ends))
  return (each) => each > epoch && each <= last
}

function areaRestored(drill: Drill, area: AreaOperations, t0: number, newAcks: readonly Op[]): RecoveryResult | null {
  const isMoving = (at: number): boolean =>
    newAcks.length > 0 && newAcks.every(({ done }) => done > at) && epochAt(drill, at) > epochAt(drill, t0)
  const horizons = observationEnds(drill.files, drill.causes, t0, drill.load.to).filter(
    (at) => at === drill.load.to || !isMoving(at),
  )
  const operations = relevantOperations(area.operations, drill.lostIds).filter(
    (op) => op.intended >= t0 && reflectsService(op),
  )
  const restored = computeRecovery({
    operations,
    writes: area.operations,
    t0,
    horizons,
    begins: drill.causes.map((each) => each.t0),
    thresholds: drill.thresholds,
    newAcks,
  })
  const period = { from: t0, to: restored.kind === 'time' ? restored.horizon : drill.load.to }
  return area.missingSpans.some((span) => overlaps(span, period)) ? null : restored
}

const rank = (each: RecoveryResult | null): number =>
  each === null || each.kind === 'few' ? 2 : each.kind === 'out' ? 1 : 0
const size = (each: RecoveryResult | null): number =>
  each === null || each.kind === 'few' ? 0 : each.kind === 'out' ? each.atLeast : each.at

const uncertainty = (each: RecoveryResult | null): number =>
  each?.kind === 'time' ? Math.max(each.at - each.from, each.to - each.at) : 0

/** Ranks unknown above still down, and still down above any time. Ties go to the larger uncertainty. */
function worstOf(areas: readonly (RecoveryResult | null)[]): RecoveryResult | null {
  const worse = (left: RecoveryResult | null, right: RecoveryResult | null): number =>
    rank(right) - rank(left) || size(right) - size(left) || uncertainty(right) - uncertainty(left)
  return areas.toSorted(worse)[0] ?? null
}

function missingMeets({ areas }: Drill, span: Span): boolean {
  return [...areas.values()].some(({ missingSpans }) => missingSpans.some((each) => overlaps(each, span)))
}

/** Returns null if an uncollected write may have been acked during the gap, or if stalls cover too much of it. */
export function gapWithUncertainty(drill: Drill, gap: Gap): Gap | null {
  const before = gap.from - drill.files.record.runbook.load.timeout * 1e6
  const disturbed = disturbance(drill, gap, gap.to)
  if (missingMeets(drill, { from: before, to: gap.to }) || disturbed === 'too much') return null
  return { ...gap, resolution: Math.min(gap.resolution + disturbed, gap.to - gap.from) }
}

function gapOf(drill: Drill, span: Span): IncidentMetrics['gap'] {
  const longest = longestGap(drill.operations, span, drill.load.to)
  const gap = longest === null ? null : gapWithUncertainty(drill, longest)
  return gap === null ? null : { at: gap.to - gap.from, resolution: gap.resolution, isOpen: gap.isOpen }
}

/** `horizon` is the end of the observation period. `by` is the uncertainty added by stalls and late clients. */
function firstWriteOf(
  drill: Drill,
  t0: number,
  isNew: (epoch: number) => boolean,
  observed: { readonly horizon: number; readonly gap: IncidentMetrics['gap']; readonly by: number },
): Estimate | null {
  const { horizon, gap, by } = observed
  const isLast = horizon === drill.load.to
  const known = drill.acks.filter((ack) => ack.done > t0 && isNew(ack.epoch) && (isLast || ack.done <= horizon))
  const origin = BigInt(drill.files.record.originNs)
  const taken = drill.files.timeline.some((event) => {
    const at = nanoseconds(event.atNs, origin)
    return event.kind === 'epoch-taken' && isNew(event.epoch ?? 0) && at > t0 && at <= horizon
  })
  if (known.length === 0 && !taken) return gap === null || gap.isOpen ? null : gap
  const [first] = known.filter(({ sent }) => sent > t0).sort((left, right) => left.done - right.done)
  if (first === undefined || missingMeets(drill, { from: t0, to: first.done })) return null
  const before = newEpochLowerBound(drill.operations, newEpochAcks(drill.acks, t0, isNew), t0, first)
  return { at: first.done - t0, resolution: Math.min(first.done - t0, first.done - before + by) }
}

/** Length of the part of `span` that `parts` cover. */
function covered(parts: readonly Span[], span: Span): number {
  let total = 0
  let done = span.from
  for (const { from, to } of parts.toSorted((left, right) => left.from - right.from)) {
    const begin = Math.max(from, done)
    const end = Math.min(to, span.to)
    if (end <= begin) continue
    total += end - begin
    done = end
  }
  return total
}

/** Time after the start of `span` that is covered by stalls and client lateness beginning no later than `latest`. */
function disturbance(drill: Drill, span: Span, latest: number): number | 'too much' {
  const origin = BigInt(drill.files.record.originNs)
  const stood = drill.files.record.stalls.filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
  const stalls = stood.map(({ fromNs, toNs, ms = 0 }) => {
    const from = nanoseconds(fromNs, origin)
    return { from, to: Math.max(nanoseconds(toNs, origin), from + ms * 1e6) }
  })
  const late = drill.operations
    .filter((op) => isLate(op))
    .map((op) => ({ from: op.intended, to: op.started ?? op.intended }))
  const startedDelays = [...stalls, ...late].filter(({ from }) => from <= latest)
  const all = covered(startedDelays, { from: span.from, to: Infinity })
  const max = maxDisturbedRatio * (span.to - span.from)
  if (covered(stalls, span) > max || all > Math.max(max, toleratedLatenessNs)) return 'too much'
  return all
}

function disturbanceOf(drill: Drill, t0: number, restored: RecoveryResult | null): number | 'too much' {
  if (restored === null || restored.kind === 'few') return 0
  const isOut = restored.kind === 'out'
  const to = isOut ? drill.load.to : t0 + restored.at
  return disturbance(drill, { from: t0, to }, isOut ? to : t0 + restored.to)
}

/** Widens the uncertainty range by `by` in both directions. */
function widened(each: RecoveryResult | null, by: number): RecoveryResult | null {
  if (each === null || each.kind === 'few') return each
  if (each.kind === 'out') return { ...each, atLeast: Math.max(0, each.atLeast - by) }
  return { ...each, from: Math.max(0, each.from - by), to: each.to + by }
}

/** Whether the operation's outcome was still open when the next incident started. */
function isOfNext(drill: Drill, op: Op, until: number): boolean {
  return until < drill.load.to && outcomeTime(op, drill.thresholds) >= until
}

export function computeIncidentMetrics(drill: Drill, cause: Cause): IncidentMetrics {
  const { t0 } = cause
  const isNew = newEpochs(drill, t0)
  const newAcks = newEpochAcks(drill.acks, t0, isNew)
  const until = drill.causes.find((other) => other.t0 > t0)?.t0 ?? drill.load.to
  const areas = new Map([...drill.areas].map(([name, area]) => [name, areaRestored(drill, area, t0, newAcks)]))
  const restored = worstOf([...areas.values()])
  const horizons = new Map([...areas].map(([name, each]) => [name, each?.kind === 'time' ? each.horizon : Infinity]))
  const horizon = Math.min(drill.load.to, Math.max(...horizons.values()))
  const gap = gapOf(drill, { from: t0, to: horizon })
  const disturbed = disturbanceOf(drill, t0, restored)
  const by = disturbed === 'too much' ? 0 : disturbed
  const firstWrite = firstWriteOf(drill, t0, isNew, { horizon, gap, by })
  const failed = relevantOperations(drill.operations, drill.lostIds).filter(
    (op) =>
      op.outcome !== 'ok' &&
      op.intended < until &&
      outcomeTime(op, drill.thresholds) >= t0 &&
      !isOfNext(drill, op, until),
  ).length
  const span = { from: t0 - drill.thresholds.p99, to: until }
  const common = { cause, until, horizons, failed: missingMeets(drill, span) ? null : failed }
  if (disturbed !== 'too much') {
    const sure = new Map([...areas].map(([name, each]) => [name, widened(each, by)] as const))
    return { ...common, areas: sure, restored: widened(restored, by), firstWrite, gap }
  }
  const unknown = new Map([...areas.keys()].map((name) => [name, null] as const))
  return { ...common, areas: unknown, restored: null, firstWrite: null, gap: null }
}

/**
 * Whether a run of failing windows contains at least two failures, or bad operations spanning at least 3 s. At the start
 * of the load, service has 5 s to become healthy.
 */
function isOutage(operations: readonly Op[], quiet: Span, thresholds: Thresholds, wasAvailable: boolean): boolean {
  const fitting = windowsOf(operations, quiet.from, thresholds).filter(({ end }) => end <= quiet.to)
  const counts = fitting.findIndex(({ begin, isGood }) => wasAvailable || isGood || begin >= quiet.from + warmUp)
  const windows = counts === -1 ? [] : fitting.slice(counts)
  return windows.some((window, index) => {
    if (window.isGood || windows[index - 1]?.isGood === false) return false
    const next = windows.findIndex(({ isGood }, other) => other > index && isGood)
    const last = windows[next === -1 ? windows.length - 1 : next - 1] ?? window
    const bad = operations.slice(window.first).filter((op) => op.intended <= last.end && isFailedOrSlow(op, thresholds))
    const failed = bad.filter(({ outcome }) => outcome !== 'ok').length
    const lasted = (bad.at(-1)?.intended ?? 0) - (bad[0]?.intended ?? 0)
    return failed > 1 || lasted >= 3e9
  })
}

/**
 * Whether any area violated the hypothesis outside all incidents. Ignores operations in flight at the start of an
 * incident, and latency caused by late clients.
 */
export function hasBreakdown(drill: Drill, incidents: readonly IncidentMetrics[]): boolean {
  return [...drill.areas].some(([name, area]) => {
    const operations = relevantOperations(area.operations, drill.lostIds).filter((op) => reflectsService(op))
    const begins = [drill.load.from, ...incidents.map(({ horizons }) => horizons.get(name) ?? Infinity)]
    const ends = [...incidents.map(({ cause }) => cause.t0), drill.load.to]
    return begins.some((begin, index) => {
      const known = begins.slice(0, index).filter((each) => each !== Infinity)
      const from = Math.max(begin, ...known)
      const to = ends[index] ?? from
      const quiet = operations.filter((op) => op.intended >= from && op.intended < to && !isOfNext(drill, op, to))
      return to > from && isOutage(quiet, { from, to }, drill.thresholds, index > 0)
    })
  })
}
