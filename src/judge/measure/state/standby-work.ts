// Compares the work of a service's successor with that of the original before the fault. The rule `service-recovery`
// cannot do that, because it compares each service only with its own healthy period.
import { DependencyMap, edgesOf, findRecurringUse, intervalMs, totalOf } from '#judge/measure/services/dependencies.ts'
import { messageOfLine, mostTelling } from '#judge/measure/services/error-lines.ts'
import {
  countLines,
  isAccepted,
  kindsOf,
  type LogKind,
  searchIn,
  templatesOf,
} from '#judge/measure/services/log-kinds.ts'
import { countRounds, longestGapMs, silenceMs } from '#judge/measure/services/recurrence.ts'
import { hasTarget, isMainFault } from '#schema/journal/journal.ts'
import { isWithin, sinceMs, type Span } from '#schema/nanoseconds.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { loadClients } from '#schema/record/traffic.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { formatList } from '#schema/values.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { policy } from '../../policy.ts'
import type { DrillRecord } from '../record.ts'

interface Takeover {
  readonly record: DrillRecord
  readonly map: DependencyMap
  readonly original: ObservedService
  readonly standby: ObservedService
  /** The start of the first step that disturbed the original. */
  readonly disturbedMs: number
  /** The period in which the standby had to do the original's work. */
  readonly served: Span
}

type Period = Pick<Takeover, 'disturbedMs' | 'served'>

/** The last part of `served`. It is long enough that an event which recurred at these times must occur in it. */
function latestIn(served: Span, timesMs: readonly number[]): Span {
  return { ...served, fromMs: Math.max(served.fromMs, served.toMs - silenceMs(timesMs.slice(-policy.minRounds))) }
}

// The pods send probes to the load clients.
const callsOf = ({ name }: ObservedService, { evidence }: DrillRecord) =>
  edgesOf(evidence).filter(({ caller, callee }) => caller === name && callee !== loadClients)

/** The calls that a service kept making before the fault, by port, because the callee may have a successor too. */
function recurringCallsOf(service: ObservedService, { record, disturbedMs }: Takeover) {
  return [...Map.groupBy(callsOf(service, record), ({ port }) => port)].flatMap(([port, edges]) => {
    const use = findRecurringUse(service, edges, disturbedMs)
    return use === null ? [] : { ...use, port, callee: edges[0]!.callee }
  })
}

function findMissingCalls(takeover: Takeover): string | undefined {
  const { record, original, standby, served } = takeover
  const missing = recurringCallsOf(original, takeover).find(({ port, counter, used }) => {
    const calls = callsOf(standby, record).filter((edge) => edge.port === port)
    const timesMs = used.map(({ endMs }) => endMs)
    return totalOf(calls, counter, latestIn(served, timesMs)) === 0
  })
  return missing && `${original.name} kept using ${missing.callee} before the move, but ${standby.name} does not`
}

const timesBefore = ({ bursts }: LogKind, endMs: number) => bursts.map(([atMs]) => atMs).filter((atMs) => atMs < endMs)

function recurringLinesOf({ original, disturbedMs }: Takeover): readonly LogKind[] {
  return kindsOf(templatesOf(original)).filter((kind) => {
    const timesMs = timesBefore(kind, disturbedMs)
    const gapMs = longestGapMs(timesMs.slice(-policy.latestUses))
    return timesMs.length >= policy.latestUses && disturbedMs - timesMs.at(-1)! <= policy.jitterFactor * gapMs
  })
}

/** A worker that gets no jobs may keep polling, but no longer logs them. */
function findMissingLine(takeover: Takeover): string | undefined {
  const { original, standby, disturbedMs, served } = takeover
  const inStandby = searchIn([standby])
  const line = recurringLinesOf(takeover).find((kind) => {
    const latest = latestIn(served, timesBefore(kind, disturbedMs))
    return !inStandby(kind).some(([atMs]) => isWithin(atMs, latest))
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

/**
 * Whether the standby began one of the original's recurring calls with the move. A worker that gets no jobs still
 * polls, so neither its earlier calls count, nor those to a store or to an app that may hand out jobs.
 */
function hasTakenOverCall(takeover: Takeover): boolean {
  const { map, original, standby } = takeover
  const earlierPorts = recurringCallsOf(standby, takeover).map(({ port }) => port)
  const mayHaveJobs = (name: string): boolean => map.isStore(name) || map.reachable.includes(name)
  return recurringCallsOf(original, takeover).some(
    ({ port, callee }) => !mayHaveJobs(callee) && !earlierPorts.includes(port),
  )
}

function hasTakenOverLine(takeover: Takeover): boolean {
  const inStandby = searchIn([takeover.standby])
  return recurringLinesOf(takeover).some((kind) => inStandby(kind).every(([atMs]) => atMs >= takeover.disturbedMs))
}

/**
 * The workload's `effect` shows that jobs are done, but not which of several workers does them. A log line shows that a
 * worker has taken over, but not that jobs are done, because it may be a heartbeat.
 */
function findLackOfProof(takeover: Takeover): string | undefined {
  const { record, map, original, standby } = takeover
  const active = map.unreachable
    .filter((service) => recurringCallsOf(service, takeover).length > 0)
    .map(({ name }) => name)
  if (!active.includes(original.name) || map.reachable.includes(standby.name) || hasTakenOverCall(takeover))
    return undefined
  const problem = `${standby.name} runs, but may only be polling`
  if (record.stack.effect === undefined) return `${problem}; to see its jobs done, add an "effect" to the workload`
  const own = [original, standby].flatMap(({ name }) => map.peersOf(name))
  const others = active.filter((name) => !own.includes(name))
  if (others.length === 0 || hasTakenOverLine(takeover)) return undefined
  return `${problem}, while ${formatList(others, 'disjunction')} produces the effect`
}

/** A service in one of the user's own regions replaces the lost one for as long as the fault lasts. */
function findPeriodOfFault(holder: string, { faults, originNs }: DrillRecord): Period | undefined {
  const fault = faults.find((candidate) => isMainFault(candidate) && hasTarget(candidate, holder))
  if (fault === undefined) return undefined
  const endNs = fault.endedNs ?? fault.healBeganNs ?? fault.healedNs
  const toMs = endNs === null ? Infinity : sinceMs(originNs, endNs)
  const served = { fromMs: sinceMs(originNs, fault.lastNs) + intervalMs, toMs }
  return { disturbedMs: sinceMs(originNs, fault.firstNs), served }
}

/** A standby replaces its original from the first move until the next. */
function findPeriodOfMove({ steps, originNs, evidence }: DrillRecord): Period | undefined {
  const [move, next] = steps.filter(({ action }) => action !== null)
  if (move === undefined) return undefined
  const first = steps.find(({ kind, action }) => kind === 'fault' || action !== null)!
  // Just before the next move, firedrill reads the writes back. The errors for those that are lost are its own doing.
  const lookups = evidence.paths?.paths.flatMap(({ byKey }) => Object.values(byKey)) ?? []
  const endNs = next && (lookups.some(({ count }) => count === 0) ? steps[steps.indexOf(next) - 1]!.toNs : next.fromNs)
  const toMs = endNs === undefined ? Infinity : sinceMs(originNs, endNs)
  return { disturbedMs: sinceMs(originNs, first.fromNs), served: { fromMs: sinceMs(originNs, move.toNs), toMs } }
}

export const aliasHint = 'give both the same network alias'

/**
 * Explains why a running successor may not do the work of the original. Requests verify a service that they reach, but
 * only its own activity or its results verify a worker.
 */
export function findDoubtAboutWork(item: StateItem, record: DrillRecord): string | undefined {
  const { holder, successor, hasOtherSettings } = item
  const { services, traffic = [] } = record.evidence
  const { standbyServices } = record.runbook.topology
  // The rule `service-recovery` judges a service that resumes its own work.
  if (holder === successor || (standbyServices !== undefined && standbyServices[holder] !== successor)) return undefined
  const [original, standby] = [holder, successor].map((name) => services?.services.find((other) => other.name === name))
  if (original === undefined || standby === undefined) return 'its activity was not recorded'
  const map = new DependencyMap(services!.services, traffic)
  const isWorker = map.unreachable.includes(original)
  if (isWorker && hasOtherSettings)
    return `${successor} runs its program, but with other settings; if any service does its work, ${aliasHint}`
  const period = standbyServices ? findPeriodOfMove(record) : findPeriodOfFault(holder, record)
  if (period === undefined) return isWorker ? 'it stopped outside a fault, so its work was not compared' : undefined
  const served = { ...period.served, toMs: Math.min(period.served.toMs, services!.observed.toMs) }
  const takeover = { record, map, original, standby, disturbedMs: period.disturbedMs, served }
  // Only a standby lacks a healthy period, with which the rule `service-recovery` would compare its lines.
  const ofLines = standbyServices ? [findNewLine] : []
  const checks = isWorker ? [findMissingCalls, findMissingLine, ...ofLines, findLackOfProof] : ofLines
  return checks.map((check) => check(takeover)).find(Boolean)
}
