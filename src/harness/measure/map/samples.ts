// The requests of one case of a map, by name and phase (contributing/resilience-map.md).
import type { EffectEvidence } from '#schema/effect.ts'
import type { FaultRecord } from '#schema/journal.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import { isTimeout, type Operation } from '#schema/operation.ts'
import { mapCaseOf, type Runbook } from '#schema/runbook.ts'
import { ackedWrites, type ClientOperation, findMisses, toClientOperation } from '../history/operations.ts'
import { percentile } from '../incidents/service.ts'
import { serviceRecoveryLimitMs } from '#harness/measure/services/services.ts'

/** The part of a record that a running case already has. */
export interface CaseObservations {
  readonly runbook: Runbook
  readonly operations: readonly Operation[]
  readonly fault?: FaultRecord | undefined
  readonly effects?: Pick<EffectEvidence, 'byKey' | 'unreadable'> | undefined
}

/** One request, from its start to its end. */
export interface Sample extends Span {
  readonly result: 'ok' | 'failed' | 'timeout' | 'limited' | 'shrunken'
  readonly status: number | null
  readonly operation: ClientOperation
}

/** The samples of one named request, in the order in which they were sent. */
export interface Column {
  readonly name: string
  /** The median latency before the fault. */
  readonly normalMs: number
  readonly before: readonly Sample[]
  /** They began and ended under the fault. */
  readonly during: readonly Sample[]
  /** They began under the fault, and the heal may have ended them. */
  readonly cutShort: readonly Sample[]
  readonly after: readonly Sample[]
}

const tooManyRequests = 429
/** Of the shortest body before the fault. */
const minBodyRatio = 0.25

export const latencyOf = ({ fromMs, toMs }: Span): number => toMs - fromMs
export const hasFailed = ({ result }: Sample): boolean => result === 'failed' || result === 'timeout'
export const hasTimedOut = ({ result }: Sample): boolean => result === 'timeout'

const doubts: Partial<Record<Sample['result'], string>> = {
  limited: 'the app limited the request rate (status 429); raise its limit, or lower load.rate',
  shrunken: 'a response was far shorter than usual, like an error page; add "contains" to the request',
}

/** The reason why one of the samples shows neither a success nor a failure. */
export function doubtAbout(samples: readonly Sample[]): string | undefined {
  return samples.map(({ result }) => doubts[result]).find((doubt) => doubt !== undefined)
}

const isRollingRestart = (runbook: Runbook): boolean => mapCaseOf(runbook)?.fault === 'rolling-restart'

export function couldNotStart(fault: FaultRecord | undefined): boolean {
  return fault?.startup === 'exited' || fault?.startup === 'waited'
}

/** The period in which the fault had its full effect. A time that has not come yet is infinite. */
export function faultSpanOf({ runbook, fault }: CaseObservations, originNs: bigint): Span {
  const at = (ns: string | null | undefined): number => (ns ? sinceMs(originNs, ns) : Infinity)
  if (isRollingRestart(runbook)) return { fromMs: at(fault?.firstNs), toMs: at(fault?.lastNs) }
  return { fromMs: at(fault?.lastNs), toMs: Math.min(at(fault?.healBeganNs), at(fault?.endedNs)) }
}

/** A read that misses an acknowledged write has failed, unless writes become visible only later. */
function mayReadsLag({ runbook, operations, fault }: CaseObservations): boolean {
  const isBeforeFault = ({ doneNs }: Operation) => fault === undefined || BigInt(doneNs) < BigInt(fault.firstNs)
  const showsLag = (operation: Operation) =>
    (operation.kind === 'write' && operation.status === 202) || (operation.stale && isBeforeFault(operation))
  return runbook.topology.effect?.isRead === true || operations.some(showsLag)
}

/** By request. PHP, for example, reports a fatal error with status 200. */
function minBodyLengthsOf({ operations, fault }: CaseObservations): ReadonlyMap<string | undefined, number> {
  const lengths = new Map<string | undefined, number>()
  for (const { request, bodyLength, doneNs } of operations)
    if (bodyLength !== undefined && fault !== undefined && BigInt(doneNs) < BigInt(fault.firstNs))
      lengths.set(request, Math.min(lengths.get(request) ?? Infinity, minBodyRatio * bodyLength))
  return lengths
}

function samplesOf(observed: CaseObservations, originNs: bigint): readonly Sample[] {
  const mayLag = mayReadsLag(observed)
  const minLengths = minBodyLengthsOf(observed)
  const recorded = observed.operations.filter(({ probe, shed }) => !probe && !shed)
  const operations = recorded.map((line) => toClientOperation(line, originNs))
  const misses = findMisses(operations, ackedWrites(operations))
  const resultOf = ({ status, request, bodyLength }: Operation, operation: ClientOperation): Sample['result'] => {
    if (bodyLength !== undefined && bodyLength < (minLengths.get(request) ?? 0)) return 'shrunken'
    if (operation.outcome === 'ok') return misses.has(operation) && !mayLag ? 'failed' : 'ok'
    if (status === tooManyRequests) return 'limited'
    return isTimeout(operation.doneMs - operation.intendedMs, observed.runbook.load.timeout) ? 'timeout' : 'failed'
  }
  return recorded
    .map((line, index): Sample => {
      const operation = operations[index]!
      const { intendedMs, startedMs: fromMs = intendedMs, doneMs: toMs } = operation
      return { fromMs, toMs, result: resultOf(line, operation), status: line.status, operation }
    })
    .toSorted((left, right) => left.fromMs - right.fromMs)
}

/** A server may listen before it has loaded its code, and so delay all requests until its first response. */
function afterWarmUp(samples: readonly Sample[]): readonly Sample[] {
  const warmMs = samples.find(({ result }) => result === 'ok')?.toMs ?? -Infinity
  return samples.filter(({ fromMs }) => fromMs >= warmMs)
}

export function columnsOf(observed: CaseObservations, originNs: bigint): readonly Column[] {
  const { runbook, fault } = observed
  const span = faultSpanOf(observed, originNs)
  const firstMs = fault === undefined ? Infinity : sinceMs(originNs, fault.firstNs)
  const phaseOf = ({ fromMs, toMs }: Sample) => {
    if (toMs < firstMs) return 'before'
    if (fromMs >= span.toMs) return 'after'
    if (isRollingRestart(runbook)) return 'during'
    if (fromMs < span.fromMs) return 'injecting'
    return toMs <= span.toMs ? 'during' : 'cutShort'
  }
  const byName = Map.groupBy(samplesOf(observed, originNs), ({ operation }) => operation.request ?? operation.kind)
  return runbook.map!.discovery.requests.map(({ name, latencyMs }) => {
    const { before = [], during = [], cutShort = [], after = [] } = Object.groupBy(byName.get(name) ?? [], phaseOf)
    const normalMs = percentile(before.filter(({ result }) => result === 'ok').map(latencyOf), 0.5) ?? latencyMs
    return {
      name,
      normalMs,
      before,
      during: fault?.startup === 'served' ? afterWarmUp(during) : during,
      cutShort,
      after,
    }
  })
}

/** The limit begins when the heal is complete, which may include the start of the caller. */
export function recoveryDueMs({ runbook, fault }: CaseObservations, originNs: bigint): number {
  return fault?.healedNs ? sinceMs(originNs, fault.healedNs) + serviceRecoveryLimitMs(runbook) : Infinity
}
