// Divides an outage into contiguous phases. Each ends at a log line, a role change or an event of the drill.
import { type Evidence, evidenceOfPhases, type Phase, type PhaseEnd } from '#schema/journal/diagnosis.ts'
import { restoreSteps, scriptsOf } from '#judge/measure/incidents/causes.ts'
import { termsAt } from '#judge/measure/metrics/roles.ts'
import { type Span, spanSince } from '#schema/nanoseconds.ts'
import { evidenceOf, findMatches, type Line } from './logs.ts'
import { linesFor, type Outage, pollLagMs, relevantLines } from './outage.ts'

const maxWaits = 3
const maxLogLagMs = 500
/** Lines that are closer together than this belong to one event. */
const minWaitMs = 20
/** A line may be related to a first write that follows within this time. */
const maxLeadMs = 3000

interface Boundary {
  readonly atMs: number
  readonly name: string | null
  readonly evidence: Evidence | null
  readonly setting?: string | undefined
  /** A phase that is shorter than this cannot have the name. */
  readonly minMs?: number
  readonly needsPrimary?: boolean
}

const lengthOf = ({ fromMs, toMs }: Span): number => toMs - fromMs
const boundaryAt = (end: PhaseEnd): Boundary => ({ ...end, evidence: evidenceOf(end) })

function patternBoundaries(outage: Outage): readonly Boundary[] {
  const { patterns, newPrimary, hasEnded } = outage
  return patterns.flatMap((pattern) => {
    const { phase: name, setting, when, repeats } = pattern
    const needsPrimary = when === 'primary-available'
    // A phase that leads to the clients' recovery explains nothing if they never recovered.
    if (name === undefined || (needsPrimary && !hasEnded)) return []
    const untilMs = needsPrimary ? Infinity : (newPrimary?.usedAtMs ?? Infinity)
    const minMs = 1000 * (pattern['min-seconds'] ?? 0)
    return findMatches(pattern, linesFor(pattern, outage))
      .filter(({ atMs }, index) => atMs <= untilMs && (index === 0 || repeats))
      .map((line) => ({ atMs: line.atMs, name, evidence: evidenceOf(line), setting, minMs, needsPrimary }))
  })
}

/**
 * The phase boundaries at the heals and commands that the recovery needed. The time spent waiting for them is not
 * attributed to the stack's timers.
 */
function interventions(outage: Outage): readonly Boundary[] {
  const { context, incident, t0Ms, durationMs, stuckUntilMs, hasEnded, newPrimary } = outage
  const responses = scriptsOf(context.record).filter(({ t0Ns }) => context.causes.every((cause) => cause.t0Ns !== t0Ns))
  const ends = [...context.causes, ...responses]
    .filter(({ kind, refused }) => !['fault', 'outside', 'outage'].includes(kind) && !refused)
    .map((command) => ({ name: 'wait for command', atMs: command.t0Ms - t0Ms, text: command.title }))
    .filter(({ atMs }) => atMs > 0 && atMs < (newPrimary?.atMs ?? 0))
  for (const step of restoreSteps(context.record)) {
    const { fromMs, toMs } = spanSince(incident.cause.t0Ns, step)
    if (fromMs > durationMs) break
    ends.push({ name: 'wait for command', atMs: fromMs, text: 'the restore began' })
    ends.push({ name: 'restore', atMs: toMs, text: 'the restore ended' })
  }
  if (stuckUntilMs !== null && hasEnded)
    ends.push({ name: 'waiting for the heal', atMs: stuckUntilMs, text: 'the heal began' })
  return ends.map((end) => boundaryAt({ ...end, service: 'runbook' }))
}

function emulatedBoundaries({ availableMs, durationMs, hasEnded, failover }: Outage): readonly Boundary[] {
  const text = failover?.crash ? 'it accepted connections again' : 'the emulated failover ended'
  const app = hasEnded ? { name: 'app recovery', text: 'served again' } : { name: 'no recovery', text: 'still failing' }
  return [
    boundaryAt({ name: 'database down', atMs: availableMs, service: 'runbook', text }),
    boundaryAt({ ...app, atMs: durationMs, service: 'clients' }),
  ]
}

/**
 * Whether a former primary returned and replaced the current one, but no log line shows when the cluster accepted it.
 */
function isAcceptanceUnknown({ newPrimary, terms, availableMs }: Outage): boolean {
  if (!newPrimary?.isResumed || availableMs > newPrimary.atMs) return false
  return termsAt(terms, 0).some(({ service }) => service !== newPrimary.service)
}

function boundariesOf(outage: Outage): readonly Boundary[] {
  if (outage.failover !== undefined) return emulatedBoundaries(outage)
  const { stackPhases, newPrimary, durationMs, hasEnded } = outage
  const usedAtMs = newPrimary?.usedAtMs ?? null
  // A client may receive its ack before the stack reports the promotion.
  const latestMs = ({ followsTakeover }: PhaseEnd): number => (followsTakeover ? durationMs : (usedAtMs ?? Infinity))
  let known = stackPhases.map((end) => boundaryAt({ ...end, atMs: Math.min(end.atMs, latestMs(end)) }))
  if (known.length === 0) known = [...patternBoundaries(outage)]
  const all = [...known, ...interventions(outage)]
  if (newPrimary !== null) {
    const { atMs, service, isResumed } = newPrimary
    const text = isResumed ? 'returned as primary' : 'became primary'
    const isExplained = known.some((boundary) => boundary.atMs <= atMs && atMs - boundary.atMs < pollLagMs)
    // The role probe can detect a promotion just before it is logged. The log line then serves as the boundary.
    const isLoggedNext = known.some((next) => !next.needsPrimary && next.atMs > atMs && next.atMs - atMs < maxLogLagMs)
    const name = isResumed ? 'return as primary' : 'promotion'
    if (!isLoggedNext) all.push({ atMs, name: isExplained ? name : null, evidence: { atMs, service, text } })
  }
  if (usedAtMs !== null) {
    const write = boundaryAt({
      // An app that the failover has only just started has no connection to replace.
      name: stackPhases.some(({ name }) => name === 'app start') ? 'app start' : 'reconnection',
      atMs: usedAtMs,
      service: 'clients',
      text: 'first write acknowledged',
    })
    all.push(isAcceptanceUnknown(outage) ? { ...write, name: null } : write)
  }
  if (usedAtMs !== null && usedAtMs < durationMs && hasEnded)
    all.push(
      boundaryAt({ name: 'stabilization', atMs: durationMs, service: 'clients', text: 'every area served again' }),
    )
  if (!hasEnded && outage.availableMs < durationMs) {
    const areas = [...outage.incident.areas].flatMap(([area, { restored }]) => (restored.ms === null ? area : []))
    const text = `still failing in ${areas.join(', ')}`
    all.push(boundaryAt({ name: 'no recovery', atMs: durationMs, service: 'clients', text }))
  }
  return [...all.toSorted((a, b) => a.atMs - b.atMs), { atMs: durationMs, name: null, evidence: null }]
}

/** Divides a phase at each of the lines. */
function waitsIn(phase: Phase, lines: readonly Evidence[]): readonly Phase[] {
  const inside = lines.filter(({ atMs }) => atMs > phase.fromMs && atMs < phase.toMs)
  const ended = inside.map((line) => ({ ...phase, toMs: line.atMs, evidence: evidenceOf(line) }))
  return [...ended, phase].map((wait, index) => ({ ...wait, fromMs: inside[index - 1]?.atMs ?? phase.fromMs }))
}

function firstOfEachKind(lines: readonly Line[]): readonly Line[] {
  const kinds = Map.groupBy(lines, ({ template }) => template)
  return [...kinds.values()].map((alike) => alike[0]!)
}

/**
 * Splits the phases without a name at the longest pauses between log lines. An outage consists mostly of waiting for
 * timers, so the line that ends a long pause probably shows which timer expired.
 */
function withLongestWaits(phases: readonly Phase[], outage: Outage): readonly Phase[] {
  // If the primary never changed and was never stuck, the outage is only stray failures, with no waits to explain.
  if (outage.terms.length > 0 && outage.newPrimary === null && outage.stuckUntilMs === null) return phases
  const newLines = relevantLines(outage).filter(({ atMs }) => atMs <= outage.durationMs)
  const firstLines = firstOfEachKind(newLines)
  const divided = phases.flatMap((phase) => {
    if (phase.name === null) return waitsIn(phase, firstLines)
    if (phase.name !== 'reconnection' || phases.some(({ setting }) => setting !== null)) return phase
    // Without patterns, a line just before the first write may show what the clients were waiting for.
    const last = firstOfEachKind(
      newLines.filter(({ atMs, isMember }) => !isMember && atMs > phase.fromMs && atMs <= phase.toMs),
    ).at(-1)
    const isClose = last !== undefined && phase.toMs - last.atMs < Math.min(maxLeadMs, lengthOf(phase) / 2)
    return isClose ? { ...phase, evidence: evidenceOf(last) } : phase
  })
  const longest = divided
    .filter((wait) => wait.name === null && wait.evidence !== null && lengthOf(wait) >= minWaitMs)
    .toSorted((a, b) => lengthOf(b) - lengthOf(a))
    .slice(0, maxWaits)
  return divided.map((phase) => (phase.name !== null || longest.includes(phase) ? phase : { ...phase, evidence: null }))
}

/** Renames a phase in most of which the primary rejected statements, because the clients had already reconnected. */
function withRejection(phase: Phase, { rejections }: Outage): Phase {
  const overlapMs = ({ fromMs, toMs }: Span) => Math.min(toMs, phase.toMs) - Math.max(fromMs, phase.fromMs)
  const isRejected = rejections.some((rejection) => 2 * overlapMs(rejection) > lengthOf(phase))
  return isRejected ? { ...phase, name: 'rejected statements' } : phase
}

function mergeAdjacent(phases: readonly Phase[]): Phase[] {
  const merged: Phase[] = []
  for (const phase of phases) {
    const last = merged.at(-1)
    const isSame = last && (last.name ?? last.evidence) === (phase.name ?? phase.evidence)
    if (isSame && last.setting === phase.setting)
      Object.assign(last, { toMs: phase.toMs, evidence: evidenceOfPhases([last, phase]) })
    else merged.push({ ...phase })
  }
  return merged
}

export function phasesOf(outage: Outage): Phase[] {
  const phases: Phase[] = []
  for (const { atMs, name, evidence, setting = null, minMs = 0 } of boundariesOf(outage)) {
    const fromMs = phases.at(-1)?.toMs ?? 0
    const toMs = Math.min(atMs, outage.durationMs)
    if (toMs - fromMs > minMs) phases.push({ name, fromMs, toMs, evidence, setting })
  }
  return mergeAdjacent(withLongestWaits(phases, outage).map((phase) => withRejection(phase, outage)))
}
