// Compares the work of a service's standby with that of the original before the fault. The rule `service-recovery`
// cannot do that, because a standby has no healthy period, and is stopped again at the end of a drill.
import { DependencyMap, edgesOf, findRecurringUse, intervalMs, totalOf } from '#judge/measure/services/dependencies.ts'
import { messageOfLine, mostTelling } from '#judge/measure/services/error-lines.ts'
import { countLines, isAccepted, kindsOf, searchIn, templatesOf } from '#judge/measure/services/log-kinds.ts'
import { countRounds, longestGapMs, silenceMs } from '#judge/measure/services/recurrence.ts'
import { hasTarget, isMainFault } from '#schema/journal/journal.ts'
import { isWithin, sinceMs, type Span } from '#schema/nanoseconds.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { loadClients } from '#schema/record/traffic.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { policy } from '../../policy.ts'
import type { DrillRecord } from '../record.ts'

interface Takeover {
  readonly record: DrillRecord
  readonly original: ObservedService
  readonly standby: ObservedService
  /** The start of the first step that disturbed the original. */
  readonly disturbedMs: number
  /** The period in which the standby's region had the users. */
  readonly served: Span
}

/** The last part of `served`. It is long enough that an event which recurred at these times must occur in it. */
function latestIn(served: Span, timesMs: readonly number[]): Span {
  return { ...served, fromMs: Math.max(served.fromMs, served.toMs - silenceMs(timesMs.slice(-policy.minRounds))) }
}

function findMissingCalls({
  record: { evidence },
  original,
  standby,
  disturbedMs,
  served,
}: Takeover): string | undefined {
  // The pods send probes to the load clients.
  const callsOf = ({ name }: ObservedService) =>
    edgesOf(evidence).filter(({ caller, callee }) => caller === name && callee !== loadClients)
  for (const [port, edges] of Map.groupBy(callsOf(original), (edge) => edge.port)) {
    const use = findRecurringUse(original, edges, disturbedMs)
    if (use === null) continue
    const latest = latestIn(
      served,
      use.used.map(({ endMs }) => endMs),
    )
    const calls = callsOf(standby).filter((edge) => edge.port === port)
    if (totalOf(calls, use.counter, latest) === 0)
      return `${original.name} kept using ${edges[0]!.callee} before the move, but ${standby.name} does not`
  }
  return undefined
}

/** A worker that gets no jobs may keep polling, but no longer logs them. */
function findMissingLine({ original, standby, disturbedMs, served }: Takeover): string | undefined {
  const inStandby = searchIn([standby])
  const line = kindsOf(templatesOf(original)).find((kind) => {
    const timesMs = kind.bursts.map(([atMs]) => atMs).filter((atMs) => atMs < disturbedMs)
    const gapMs = longestGapMs(timesMs.slice(-policy.latestUses))
    const wasRecurring =
      timesMs.length >= policy.latestUses && disturbedMs - timesMs.at(-1)! <= policy.jitterFactor * gapMs
    return wasRecurring && !inStandby(kind).some(([atMs]) => isWithin(atMs, latestIn(served, timesMs)))
  })
  return line && `${original.name} kept logging ${quoteOutput(messageOfLine(line.text))}, but ${standby.name} does not`
}

function findNewLine({ record, original, standby, disturbedMs, served }: Takeover): string | undefined {
  const { accept = nothingAccepted } = record.runbook.topology
  const inOriginal = searchIn([original])
  const recurring = kindsOf(templatesOf(standby)).filter((kind) => {
    const timesMs = kind.bursts.map(([atMs]) => atMs).filter((atMs) => isWithin(atMs, served))
    const isRecurring = countRounds(timesMs) >= policy.minRounds && served.toMs - timesMs.at(-1)! < silenceMs(timesMs)
    return isRecurring && !isAccepted(kind, accept) && inOriginal(kind).every(([atMs]) => atMs >= disturbedMs)
  })
  const line = mostTelling(recurring.map((kind) => ({ ...kind, count: countLines(kind.bursts) })))
  return (
    line &&
    `${standby.name} keeps logging a line that ${original.name} did not: ${quoteOutput(messageOfLine(line.text))}`
  )
}

/** Requests verify a service that they reach, but only its own activity shows that a worker does anything. */
export function isWorker(service: string, { evidence: { services, traffic = [] } }: DrillRecord): boolean {
  return new DependencyMap(services?.services ?? [], traffic).unreachable.some(({ name }) => name === service)
}

/** Describes the calls of a lost worker that its successor in one of the user's own regions did not make in the end. */
export function findIdleSuccessor({ holder, successor }: StateItem, record: DrillRecord): string | undefined {
  const { faults, originNs, evidence, runbook } = record
  const [original, standby] = [holder, successor].map((name) =>
    evidence.services?.services.find((service) => service.name === name),
  )
  const fault = faults.find((candidate) => isMainFault(candidate) && hasTarget(candidate, holder))
  if (!original || !standby || !fault || runbook.topology.standbyServices || !isWorker(holder, record)) return undefined
  const disturbedMs = sinceMs(originNs, fault.firstNs)
  const endNs = fault.endedNs ?? fault.healBeganNs ?? fault.healedNs
  const toMs = Math.min(evidence.services!.observed.toMs, endNs === null ? Infinity : sinceMs(originNs, endNs))
  const served = { fromMs: sinceMs(originNs, fault.lastNs) + intervalMs, toMs }
  return findMissingCalls({ record, original, standby, disturbedMs, served })
}

/** Describes how a running standby differs from its original. Undefined if it does not, or if the item is no such service. */
export function findStandbyDifference({ holder, successor }: StateItem, record: DrillRecord): string | undefined {
  const { steps, originNs, evidence } = record
  const [original, standby] = [holder, record.runbook.topology.standbyServices?.[holder]].map((name) =>
    evidence.services?.services.find((service) => service.name === name),
  )
  const [move, next] = steps.filter(({ action }) => action !== null)
  if (original === undefined || standby?.name !== successor || move === undefined) return undefined
  const first = steps.find(({ kind, action }) => kind === 'fault' || action !== null)!
  const { observed } = evidence.services!
  // Just before the next move, firedrill reads the writes back. The errors for those that are lost are its own doing.
  const lookups = evidence.paths?.paths.flatMap(({ byKey }) => Object.values(byKey)) ?? []
  const endNs = next && (lookups.some(({ count }) => count === 0) ? steps[steps.indexOf(next) - 1]!.toNs : next.fromNs)
  const toMs = Math.min(observed.toMs, endNs === undefined ? Infinity : sinceMs(originNs, endNs))
  const served = { fromMs: sinceMs(originNs, move.toNs), toMs }
  const takeover = { record, original, standby, disturbedMs: sinceMs(originNs, first.fromNs), served }
  const checks = isWorker(holder, record) ? [findMissingCalls, findMissingLine, findNewLine] : [findNewLine]
  return checks.map((check) => check(takeover)).find(Boolean)
}
