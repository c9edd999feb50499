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
import { findProducers, findVerifyingSteps, hasSucceededIn, isIdleWorker, rivalsOf } from './worker-proof.ts'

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

interface Period {
  readonly disturbedMs: number
  /** The time from the takeover until the original may return. */
  readonly replaced: Span
  /** The part of that time in which the successor's traffic and log are its own work. */
  readonly served: Span
}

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

/** The times of firedrill's own requests for items that were missing. */
function requestsForMissingItems({ evidence, operations, originNs }: DrillRecord): readonly Span[] {
  const paths = evidence.paths?.paths ?? []
  const reads = operations.flatMap(({ kind, key, sentNs, doneNs }) => {
    const isMissing = kind === 'read' && paths.some(({ byKey }) => byKey[key]?.count === 0)
    return isMissing && sentNs !== null ? { fromNs: sentNs, toNs: doneNs } : []
  })
  return [...reads, ...paths.flatMap(({ misses = [] }) => misses)].map(({ fromNs, toNs }) => ({
    fromMs: sinceMs(originNs, fromNs) - policy.logClockErrorMs,
    toMs: sinceMs(originNs, toNs) + policy.logClockErrorMs,
  }))
}

function findNewLine({ record, original, standby, disturbedMs, served }: Takeover): string | undefined {
  const { accept = nothingAccepted } = record.runbook.topology
  const inOriginal = searchIn([original])
  const requests = requestsForMissingItems(record)
  const recurring = kindsOf(templatesOf(standby)).filter((kind) => {
    const timesMs = kind.bursts.map(([atMs]) => atMs).filter((atMs) => isWithin(atMs, served))
    // The RPO accounts for lost writes, so a line that only a request for one of them causes is no further symptom.
    if (timesMs.every((atMs) => requests.some((request) => isWithin(atMs, request)))) return false
    const isRecurring = countRounds(timesMs) >= policy.minRounds && served.toMs - timesMs.at(-1)! < silenceMs(timesMs)
    return isRecurring && !isAccepted(kind, accept) && inOriginal(kind).every(([atMs]) => atMs >= disturbedMs)
  })
  const line = mostTelling(recurring.map((kind) => ({ ...kind, count: countLines(kind.bursts) })))
  return (
    line &&
    `${standby.name} keeps logging a line that ${original.name} did not: ${quoteOutput(messageOfLine(line.text))}`
  )
}

/** A service in one of the user's own regions replaces the lost one for as long as the fault lasts. */
function findPeriodOfFault(holder: string, { faults, originNs }: DrillRecord): Period | undefined {
  const fault = faults.find((candidate) => isMainFault(candidate) && hasTarget(candidate, holder))
  if (fault === undefined) return undefined
  const endNs = fault.endedNs ?? fault.healBeganNs ?? fault.healedNs
  const toMs = endNs === null ? Infinity : sinceMs(originNs, endNs)
  const replaced = { fromMs: sinceMs(originNs, fault.lastNs), toMs }
  const served = { fromMs: replaced.fromMs + intervalMs, toMs }
  return { disturbedMs: sinceMs(originNs, fault.firstNs), replaced, served }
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
  const fromMs = sinceMs(originNs, move.toNs)
  const replaced = { fromMs, toMs: next === undefined ? Infinity : sinceMs(originNs, next.fromNs) }
  return { disturbedMs: sinceMs(originNs, first.fromNs), replaced, served: { fromMs, toMs } }
}

export const aliasHint = 'give both the same network alias'

/** Why a service is verified, or why it is not. */
export interface WorkFinding {
  readonly isVerified: boolean
  readonly evidence: string
  /** Set if nothing speaks against a worker, so that a step could verify it. */
  readonly lacksProof?: true
}

const doubt = (evidence: string): WorkFinding => ({ isVerified: false, evidence })
const proof = (evidence: string): WorkFinding => ({ isVerified: true, evidence })

/** Whether a write from after the takeover had its effect. Other rules judge whether all of them had. */
function hasSeenEffect({ record: { operations, evidence, originNs }, served }: Takeover): boolean {
  const byKey = evidence.effects?.byKey ?? {}
  return operations.some(({ key, doneNs }) => byKey[key]?.count && isWithin(sinceMs(originNs, doneNs), served))
}

/** Explains why the workload's `effect` does not verify the successor. It shows that jobs are done, but not by whom. */
function findDoubtAboutEffect(takeover: Takeover): string | undefined {
  const { record, map, original, standby } = takeover
  if (record.stack.effect === undefined) return 'the workload has no "effect"'
  const calleesOf = (service: ObservedService) => recurringCallsOf(service, takeover).map(({ callee }) => callee)
  const producers = findProducers(map, map.unreachable, calleesOf)
  if (!producers.includes(original.name)) return `${original.name} fetched no jobs that could produce the effect`
  const rivals = rivalsOf([original.name, standby.name], producers, map)
  if (rivals.length > 0) return `${formatList(rivals, 'disjunction')} may produce the effect`
  return hasSeenEffect(takeover) ? undefined : 'no new write had its effect'
}

function findProof(item: StateItem, takeover: Takeover, replaced: Span): WorkFinding {
  const { record, standby } = takeover
  const steps = findVerifyingSteps(record.runbook, [item.service, item.holder, standby.name])
  if (steps.some((leaf) => hasSucceededIn(replaced, leaf, record))) return proof(`a step verified ${standby.name}`)
  const ofEffect = findDoubtAboutEffect(takeover)
  if (ofEffect === undefined) return proof(`${standby.name} produces the effect`)
  const ofSteps = steps.length === 0 ? 'no step verifies it' : 'its step did not succeed after it had taken over'
  return { ...doubt(`${standby.name} runs, but may do no work: ${ofSteps}, and ${ofEffect}`), lacksProof: true }
}

/**
 * Decides whether a running successor does the work of the original. Requests verify a service that they reach. The
 * activity of a worker can only raise a doubt, and its proof is the workload's effect or a step.
 */
export function examineWork(item: StateItem, record: DrillRecord): WorkFinding {
  const { holder, successor, hasOtherSettings } = item
  const { services, traffic = [] } = record.evidence
  const { topology } = record.runbook
  const { standbyServices } = topology
  const withoutSymptom = proof(`${successor} runs without a new symptom`)
  // The rule `service-recovery` judges a service that resumes its own work.
  if (holder === successor || (standbyServices !== undefined && standbyServices[holder] !== successor))
    return withoutSymptom
  const [original, standby] = [holder, successor].map((name) => services?.services.find((other) => other.name === name))
  if (original === undefined || standby === undefined) return doubt('its activity was not recorded')
  const map = new DependencyMap(services!.services, traffic)
  const isWorker = map.unreachable.includes(original)
  if (isWorker && hasOtherSettings)
    return doubt(`${successor} runs its program, but with other settings; if any service does its work, ${aliasHint}`)
  const period = standbyServices ? findPeriodOfMove(record) : findPeriodOfFault(holder, record)
  if (period === undefined)
    return isWorker ? doubt('it stopped outside a fault, so its work was not compared') : withoutSymptom
  const served = { ...period.served, toMs: Math.min(period.served.toMs, services!.observed.toMs) }
  const takeover = { record, map, original, standby, disturbedMs: period.disturbedMs, served }
  // Only a standby lacks a healthy period, with which the rule `service-recovery` would compare its lines.
  const ofLines = standbyServices ? [findNewLine] : []
  const checks = isWorker ? [findMissingCalls, findMissingLine, ...ofLines] : ofLines
  const symptom = checks.map((check) => check(takeover)).find(Boolean)
  if (symptom !== undefined) return doubt(symptom)
  const isActive = recurringCallsOf(original, takeover).length > 0
  const needsProof =
    isWorker && !map.reachable.includes(standby.name) && (isActive || isIdleWorker(holder, map, topology))
  return needsProof ? findProof(item, takeover, period.replaced) : withoutSymptom
}
