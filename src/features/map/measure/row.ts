// Measures the cells of one case of a map (contributing/resilience-map.md).
import { responseChangesOf } from '#judge/measure/pages/under-load.ts'
import { type FaultRecord, isUnproven } from '#schema/journal/journal.ts'
import { memoize } from '#util/memoize.ts'
import {
  type Behavior,
  mapPlanOf,
  isFailure,
  isMostlySlow,
  isThirdParty,
  isWorse,
  neededToStart,
  type SavedMap,
  worstAllowed,
  type MapCase,
  type MapCell,
  type MapRow,
  usesOf,
} from '../schema.ts'
import { effectName } from '#schema/load/effect.ts'
import { isOfWorker } from '#schema/load/uses.ts'
import { isWithin, overlaps, sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import type { Drill } from '#judge/measure/measure.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { policy } from '#judge/policy.ts'
import type { EffectResult } from '#judge/measure/workloads/effect.ts'
import type { AppRecovery } from '#judge/measure/app-recoveries.ts'
import { describeExternalFault } from '#judge/measure/format.ts'
import { exitsDuring } from '#judge/measure/history/exits.ts'
import { type ClientOperation, hasTimedOut } from '#judge/measure/history/operations.ts'
import { jobSeries, recoveryIn, requestSeries } from '#judge/measure/incidents/series.ts'
import type { AvailabilitySeries } from '#judge/measure/incidents/windows.ts'
import { messageOfLine, mostTelling } from '#judge/measure/services/error-lines.ts'
import { isAccepted, kindsOf, templatesOf } from '#judge/measure/services/log-kinds.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { reduceLoadHint } from '#judge/measure/uncertainty/starvation.ts'
import type { DrillMetrics } from '#judge/measure/uncertainty/uncertainty.ts'
import { classify, type Column, columnsOf, faultSpanOf, hasFailed, latencyOf, typicalLatencyOf } from './columns.ts'
import { thresholds } from '../thresholds.ts'

/** A row, and the evidence that its rules need. */
export interface MeasuredRow {
  readonly row: MapRow
  readonly fault: FaultRecord | undefined
  readonly columns: readonly Column[]
  /** The period in which the fault had its full effect. */
  readonly span: Span
  /** The behavior of the write's jobs, even while the case runs. Undefined if the workload has no effect. */
  readonly jobs: Finding | undefined
}

interface Scene extends Pick<MeasuredRow, 'fault' | 'columns' | 'span'> {
  readonly mapCase: MapCase
  readonly uses: ReturnType<typeof usesOf>
  readonly isOfThirdParty: boolean
  readonly timeoutMs: number
  readonly drill: DrillMetrics
  readonly recovery: AppRecovery | undefined
}

type Finding = Pick<MapCell, 'behavior' | 'range' | 'reason'>

/** The only statuses below 500 that do not blame the client for the failure. */
const honestClientErrors = new Set([408, 424])
const noCpu = `the machine was too busy: ${reduceLoadHint}`

const unknown = (reason: string): Finding => ({ behavior: 'unknown', reason })

export function couldNotStart(fault: FaultRecord | undefined): boolean {
  return fault?.startup === 'exited' || fault?.startup === 'waited'
}

/** The result that every cell gets if the case could not be measured; undefined if it could. */
function findObstacle({ fault, span, mapCase, uses, isOfThirdParty, drill }: Scene): Finding | undefined {
  const { record, missing } = drill.context
  if (fault === undefined || isUnproven(fault) || span.toMs === Infinity || record.interruption !== null)
    return unknown('the case did not run to its end')
  if (missing !== null) return unknown(missing)
  const other = record.faults.find(({ outside }) => outside)
  if (other !== undefined) return unknown(`with external interference: ${describeExternalFault(record, other)}`)
  if (couldNotStart(fault))
    return { behavior: 'untested', reason: `${mapCase.caller} needs ${mapCase.callee} to start` }
  if (mapCase.fault === 'crash') return undefined
  if (fault.matchedPackets === undefined) return unknown('the traffic that the fault met could not be counted')
  if (fault.matchedPackets > 0) return undefined
  // A caller may look a host up only to send it datagrams, or may refuse its address.
  if (isOfThirdParty)
    return { behavior: 'untested', reason: `${mapCase.caller} did not connect to it during the fault` }
  const isUsed = uses.some(({ isUncertain }) => !isUncertain)
  return { behavior: isUsed ? 'unknown' : 'untested', reason: 'the fault met no traffic' }
}

/** Whether a stall or CPU contention on this machine explains the operation's failure, or enough of its latency. */
function isDueToMachine(
  operation: ClientOperation,
  slowMs: number,
  { drill: { context, starvation } }: Scene,
): boolean {
  const span = { fromMs: operation.intendedMs, toMs: operation.doneMs }
  const delayMs = policy.excusedDelayRatio * latencyOf(operation)
  const stalls = context.disturbed.filter((stall) => overlaps(stall, span))
  return stalls.some(({ fromMs, toMs }) => toMs - fromMs > delayMs) || starvation.explains(operation, slowMs)
}

function describeSamples({ during, normalMs }: Column, behavior: Behavior, timeoutMs: number): string {
  const total = formatCount(during.length, 'request')
  const timeouts = during.filter((operation) => hasTimedOut(operation, timeoutMs))
  if (behavior === 'hangs') return `${timeouts.length} of ${total} had no response in ${formatMs(timeoutMs)}`
  if (behavior === 'fails') return `${during.filter(hasFailed).length} of ${total} failed`
  return `${total} succeeded in about ${formatMs(typicalLatencyOf(during))}, normally ${formatMs(normalMs)}`
}

/** The reason why samples without a failure do not show that the request works. */
function findDoubt({ doubts, settled }: Column, { fault }: Scene): string | undefined {
  const needed = fault?.restarts === undefined ? thresholds.minCellSamples : 1
  return (
    doubts.during ?? (settled < needed ? `only ${formatCount(settled, 'request')} ended during the fault` : undefined)
  )
}

/**
 * Whether the request began to hang only after many other requests had timed out and exhausted the app's workers. In
 * another run, the heal may come first, and the request may not hang at all.
 */
function hangsLate({ during }: Column, { columns, timeoutMs }: Scene): boolean {
  const timeouts = columns.flatMap((column) => column.during).filter((operation) => hasTimedOut(operation, timeoutMs))
  const firstMs = during.find((operation) => timeouts.includes(operation))?.intendedMs ?? -Infinity
  return (
    timeouts.filter(({ intendedMs }) => intendedMs < firstMs).length > thresholds.poolFillingTimeouts + columns.length
  )
}

const isUser = ({ name }: Column, { uses }: Scene): boolean => uses.some(({ request }) => request === name)

function judgeRequest(column: Column, scene: Scene): Finding {
  const { mapCase, timeoutMs } = scene
  const { shown: behavior, worst } = classify(column, timeoutMs)
  const doubt = isFailure(behavior) ? undefined : findDoubt(column, scene)
  if (doubt !== undefined) return unknown(doubt)

  const slowMs = column.normalMs + policy.slowRequestMs
  const isGood = (operation: ClientOperation): boolean => !hasFailed(operation) && latencyOf(operation) <= slowMs
  const during = column.during.filter((operation) => isGood(operation) || !isDueToMachine(operation, slowMs, scene))
  const unexcused = classify({ ...column, during }, timeoutMs)
  // If a request always fails while a dependency that it uses is down, the fault is the cause even on a busy machine.
  const isExpected = mapCase.fault !== 'slow' && isUser(column, scene) && column.during.every(hasFailed)
  const isExcused = behavior !== 'ok' && unexcused.shown !== behavior
  if (isExcused && !isExpected) return unknown(noCpu)
  const best = behavior === 'ok' || hangsLate(column, scene) ? 'ok' : unexcused.best
  const evidence = describeSamples(column, behavior, timeoutMs)
  return { behavior, range: [best, worst], reason: isExcused ? `${evidence}, and ${noCpu}` : evidence }
}

function commonestOf<Value>(values: readonly Value[]): Value | undefined {
  const groups = [...Map.groupBy(values, (value) => value)]
  return groups.toSorted(([, left], [, right]) => right.length - left.length)[0]?.[0]
}

/** The recovery time of one request or of the jobs. As for `app-recovery`, it starts when the dependency is back. */
function recoveryOf(
  series: AvailabilitySeries,
  { recovery }: Scene,
  isOverdue: boolean,
): Pick<MapCell, 'recoveryMs' | 'flags'> {
  const timing = recovery && recoveryIn(series, { fromMs: recovery.backMs, toMs: recovery.incident.untilMs })
  const isDown = isOverdue && typeof timing?.ongoingOutageMs === 'number'
  return { recoveryMs: timing?.ms ?? null, flags: isDown ? ['not-recovered'] : [] }
}

function requestCell(column: Column, scene: Scene): MapCell {
  const change = responseChangesOf(scene.drill.context.record).find(({ request }) => request === column.name)
  const miscounted = change?.kind === 'error-page' ? unknown('its error pages counted as successes') : undefined
  const finding = findObstacle(scene) ?? miscounted ?? judgeRequest(column, scene)
  const { behavior } = finding
  const failures = column.during.filter(hasFailed)
  const status = behavior === 'fails' ? (commonestOf(failures.map((failure) => failure.status)) ?? null) : null
  const series = requestSeries(scene.drill.context, column.name)
  const recovery = recoveryOf(series, scene, scene.recovery?.isLate === true)
  const flags = [...recovery.flags]
  // An app that caches failed DNS lookups hides which of its requests call a third party.
  const areUsersKnown = scene.mapCase.caller !== null && !(scene.isOfThirdParty && scene.uses.length === 0)
  if (isFailure(behavior) && areUsersKnown && !isUser(column, scene)) flags.push('collateral')
  if (status !== null && status < 500 && !honestClientErrors.has(status)) flags.push('misleading-status')
  const latencyMs = finding.range
    ? typicalLatencyOf(isFailure(behavior) && !isMostlySlow(finding) ? failures : column.during)
    : null
  const cell: MapCell = { request: column.name, ...finding, status, latencyMs, ...recovery, flags }
  const errorText = commonestOf(failures.flatMap((failure) => failure.errorText ?? []))
  if (isFailure(behavior) && errorText !== undefined) cell.errorText = errorText
  if ((behavior === 'ok' || behavior === 'slow') && change !== undefined) cell.change = change
  return cell
}

/** Judges only the first jobs under the fault, so that the result does not depend on how long a backlog could grow. */
function judgeJobs({ waits }: EffectResult, { drill: { context, starvation }, columns, span, fault }: Scene): Finding {
  const { originNs, evidence, runbook } = context.record
  const { withinMs } = runbook.topology.effect!
  const write = columns.find(({ name }) => name === 'write')
  if (write?.during.some(hasFailed)) return { behavior: 'untested', reason: 'the write itself failed' }
  const unreadable = evidence.effects!.unreadable.map((period) => spanSince(originNs, period))
  if (unreadable.some((period) => overlaps(period, span)))
    return { behavior: 'untested', reason: 'the effects could not be looked up during the fault' }

  // A restart is over at once, so the effects of the writes sent during it may be due only after it has ended.
  const endMs = fault?.momentary ? Infinity : span.toMs
  const keys = new Set(write?.during.map(({ key }) => key))
  const first = waits.filter((job) => keys.has(job.write.key)).slice(0, thresholds.minCellSamples)
  const countLate = (limitMs: number): number =>
    first.filter((job) => Math.min(job.absentMs, endMs) > job.write.doneMs + limitMs).length
  const [done, late] = [first.filter(({ foundMs }) => foundMs < endMs).length, countLate(withinMs)]
  const marginMs = thresholds.jobMarginRatio * withinMs
  if (late === 0) {
    if (done < thresholds.minCellSamples) return unknown('too few effects were found or overdue before the heal')
    const reason = `${done} effects appeared in time`
    return { behavior: 'ok', range: ['ok', countLate(marginMs) > 0 ? 'slow' : 'ok'], reason }
  }
  if (starvation.excuse(span, policy.excusedDelayRatio * (span.toMs - span.fromMs)) !== null) return unknown(noCpu)
  const reason = `${late} of ${first.length} effects did not appear within ${formatMs(withinMs)}`
  // Jobs queued before the fault also show that the worker is running, because it may be busy with that backlog.
  const isWorking = waits.some(
    (job) => job.foundMs < endMs && (keys.has(job.write.key) || job.absentMs > span.fromMs + marginMs),
  )
  if (!isWorking) return { behavior: 'hangs', range: ['hangs', 'hangs'], reason }
  return { behavior: 'slow', range: [done === first.length ? 'ok' : 'slow', 'slow'], reason }
}

function findCallerError({ drill: { context }, mapCase, fault, span }: Scene): string | undefined {
  const { originNs, evidence, runbook } = context.record
  if (fault === undefined || evidence.services === undefined) return undefined
  const replicas = mapPlanOf(runbook)!.discovery.services.find(({ name }) => name === mapCase.caller)?.replicas ?? []
  const { services, observed } = evidence.services
  const { accept = nothingAccepted } = runbook.topology
  const faultMs = sinceMs(originNs, fault.firstNs) - policy.logClockErrorMs
  const errors = kindsOf(services.filter(({ name }) => replicas.includes(name)).flatMap(templatesOf))
    .filter((kind) => kind.isError && !isAccepted(kind, accept))
    .filter(({ bursts }) => !bursts.some(([atMs]) => isWithin(atMs, { fromMs: observed.fromMs, toMs: faultMs })))
    .map((kind) => ({
      ...kind,
      count: kind.bursts.filter(([atMs]) => isWithin(atMs, { ...span, fromMs: faultMs })).length,
    }))
  const error = mostTelling(errors)
  return error && messageOfLine(error.text)
}

function hasImproved({ name, cells, isNeededToStart }: MapRow, savedMap: SavedMap | undefined): boolean {
  const saved = savedMap?.cases[name] ?? {}
  if (saved === neededToStart) return isNeededToStart === false
  return cells.some(({ request, range }) => range && isWorse(worstAllowed(saved[request] ?? 'ok'), range[1]))
}

/** The row of one case, which several rules need. Undefined unless the drill is a case of a map. */
export const rowOf = memoize(measureRow)

function measureRow(drill: Drill): MeasuredRow | undefined {
  const { context } = drill
  const [recovery] = drill.appRecoveries
  const { record, effects } = context
  const { load, topology } = record.runbook
  const map = mapPlanOf(record.runbook)
  const mapCase = map?.cases.find(({ name }) => name === record.runbook.case?.name)
  if (map === undefined || mapCase === undefined) return undefined
  const fault = record.faults.find(({ outside }) => !outside)
  const span = faultSpanOf(record.originNs, fault)
  const columns = columnsOf(context, map.discovery.requests, fault)
  const uses = usesOf(map.discovery, mapCase)
  const isOfThirdParty = isThirdParty(map.discovery, mapCase)
  const scene = { mapCase, uses, isOfThirdParty, drill, fault, span, columns, recovery, timeoutMs: load.timeout }

  const cells = columns.map((column) => requestCell(column, scene))
  const jobs = effects && judgeJobs(effects, scene)
  if (topology.effect !== undefined) {
    const finding = findObstacle(scene) ?? jobs ?? unknown('the effects were not looked up')
    const isStuck = effects?.doubt === null && effects.outstanding.length > 0
    const recovered = recoveryOf(jobSeries(context), scene, isStuck)
    cells.push({ request: effectName, ...finding, status: null, latencyMs: null, ...recovered })
  }
  const row: MapRow = { ...mapCase, cells }
  if (fault?.startup !== undefined && record.interruption === null) row.isNeededToStart = couldNotStart(fault)
  const exits = fault === undefined ? [] : exitsDuring(record, fault)
  if (exits.length > 0) row.exited = [...new Set(exits.map(({ container }) => container.replace(/\.[^.]+$/, '')))]
  const callerError = findCallerError(scene)
  if (callerError !== undefined) row.callerError = callerError
  const hasEffect = topology.effect !== undefined && uses.some(({ request }) => request === 'write')
  if (uses.length > 0 && uses.every(isOfWorker) && !hasEffect) row.hasUnobservedJobs = true
  if (hasImproved(row, map.saved)) row.hasImproved = true
  return { row, fault, columns, span, jobs }
}
