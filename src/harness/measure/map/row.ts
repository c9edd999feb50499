// Measures the cells of one case of a map (contributing/resilience-map.md).
import { type FaultRecord, isUnproven } from '#schema/journal.ts'
import {
  type Behavior,
  effectColumn,
  isFailure,
  isMostlySlow,
  isOfWorker,
  isWorse,
  neededToStart,
  type SavedMap,
  worstAllowed,
  type MapCase,
  type MapCell,
  type MapRow,
  usesOf,
} from '#schema/map.ts'
import type { Span } from '#schema/nanoseconds.ts'
import { mapCaseOf } from '#schema/runbook.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { describeExternalFault } from '../format.ts'
import { exitsDuring } from '../history/exits.ts'
import { reduceLoadHint } from '../uncertainty/starvation.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'
import {
  bestCaseOf,
  certainFailures,
  classify,
  findRecoveryMs,
  isBad,
  sampleSize,
  typicalLatencyOf,
  wantedTimeouts,
  wasHealthy,
  worstCaseOf,
} from './classify.ts'
import { classifyEffect, waitsOf } from './effect.ts'
import {
  type CaseObservations,
  type Column,
  columnsOf,
  couldNotStart,
  faultSpanOf,
  hasFailed,
  hasTimedOut,
  latencyOf,
  recoveryDueMs,
  doubtAbout,
  type Sample,
} from './samples.ts'

/** A row, and the evidence that its rules need. */
export interface MeasuredRow {
  readonly row: MapRow
  readonly fault: FaultRecord | undefined
  readonly columns: readonly Column[]
  /** The fault had its full effect in this period. */
  readonly span: Span
  /** Every request must have recovered by this time. */
  readonly dueMs: number
}

interface Scene extends Omit<MeasuredRow, 'row'>, CaseObservations {
  readonly fault: FaultRecord | undefined
  readonly mapCase: MapCase
  readonly drill: DrillMetrics
}

type Finding = Pick<MapCell, 'behavior' | 'range' | 'reason'>

/** Below 500, only these statuses admit that the fault is not the client's. */
const honestClientErrors = new Set([408, 424])
const noCpu = `the machine was too busy: ${reduceLoadHint}`

const unknown = (reason: string): Finding => ({ behavior: 'unknown', reason })

/** The finding for all cells of a case that shows nothing about them. */
function findObstacle({ fault, span, mapCase, runbook, drill }: Scene): Finding | undefined {
  const { record, missing } = drill.context
  if (fault === undefined || isUnproven(fault) || span.toMs === Infinity || record.interruption !== null)
    return unknown('the case did not run to its end')
  if (missing !== null) return unknown(missing)
  const other = record.faults.find(({ outside }) => outside)
  if (other !== undefined) return unknown(`with external interference: ${describeExternalFault(record, other)}`)
  if (couldNotStart(fault))
    return { behavior: 'untested', reason: `${mapCase.caller} needs ${mapCase.callee} to start` }
  if (fault.matchedPackets === undefined) return unknown('the traffic that the fault met could not be counted')
  if (fault.matchedPackets > 0) return undefined
  const isUsed = usesOf(runbook.map!.discovery, mapCase).some(({ isUncertain }) => !isUncertain)
  return { behavior: isUsed ? 'unknown' : 'untested', reason: 'the fault met no traffic' }
}

/** Whether a stall or other programs can account for a failure, or for half of a delay. */
function isDueToMachine(sample: Sample, { context, starvation }: DrillMetrics): boolean {
  const stalls = context.stalled.filter(({ fromMs, toMs }) => fromMs < sample.toMs && toMs > sample.fromMs)
  if (stalls.some((stall) => latencyOf(stall) > latencyOf(sample) / 2)) return true
  if (sample.result === 'failed') return starvation.explains(sample.operation)
  return starvation.excuse(sample, latencyOf(sample) / 2) !== null
}

function describeSamples({ during, normalMs }: Column, behavior: Behavior, timeoutMs: number): string {
  const total = formatCount(during.length, 'request')
  if (behavior === 'hangs')
    return `${during.filter(hasTimedOut).length} of ${total} had no response in ${formatMs(timeoutMs)}`
  if (behavior === 'fails') return `${during.filter(hasFailed).length} of ${total} failed`
  return `${total} succeeded in about ${formatMs(typicalLatencyOf(during))}, normally ${formatMs(normalMs)}`
}

/** The reason why samples without a failure do not show that the request works. */
function findDoubt({ during, cutShort }: Column, { mapCase }: Scene): string | undefined {
  const doubt = doubtAbout(during)
  if (doubt !== undefined) return doubt
  const settled = during.filter(({ fromMs }) => fromMs < (cutShort[0]?.fromMs ?? Infinity))
  const needed = mapCase.fault === 'rolling-restart' ? 1 : sampleSize.min
  return settled.length < needed ? `only ${formatCount(settled.length, 'request')} ended during the fault` : undefined
}

/** Whether it began to hang so late that another run may heal before the workers are used up. */
function hangsLate({ during }: Column, { columns }: Scene): boolean {
  const firstMs = during.find(hasTimedOut)?.fromMs ?? -Infinity
  const timeouts = columns.flatMap((column) => column.during).filter(hasTimedOut)
  return timeouts.filter(({ fromMs }) => fromMs < firstMs).length > wantedTimeouts + columns.length
}

function judgeRequest(column: Column, scene: Scene): Finding {
  const { runbook, mapCase, drill } = scene
  const { timeout } = runbook.load
  if (!wasHealthy(column)) {
    const status = commonStatusOf(column.before.filter(({ result }) => result !== 'ok'))
    return unknown(`it did not work before the fault${status === null ? '' : ` (status ${status})`}`)
  }
  const behavior = classify(column)
  const doubt = isFailure(behavior) ? undefined : findDoubt(column, scene)
  if (doubt !== undefined) return unknown(doubt)

  const during = column.during.filter((sample) => !isBad(sample, column) || !isDueToMachine(sample, drill))
  const unexcused = { ...column, during }
  // A request that keeps failing without its own dependency needs no other explanation.
  const isExpected = mapCase.fault !== 'slow' && isUser(column, scene) && column.during.every(hasFailed)
  const isExcused = behavior !== 'ok' && classify(unexcused) !== behavior
  if (isExcused && !isExpected) return unknown(noCpu)
  const best = behavior === 'ok' || hangsLate(column, scene) ? 'ok' : bestCaseOf(unexcused)
  const evidence = describeSamples(column, behavior, timeout)
  const reason = isExcused ? `${evidence}, and ${noCpu}` : evidence
  return { behavior, range: [best, worstCaseOf(column, timeout)], reason }
}

function isUser({ name }: Column, { runbook, mapCase }: Scene): boolean {
  return usesOf(runbook.map!.discovery, mapCase).some(({ request }) => request === name)
}

function commonStatusOf(samples: readonly Sample[]): number | null {
  const groups = [...Map.groupBy(samples, ({ status }) => status)]
  return groups.toSorted(([, left], [, right]) => right.length - left.length)[0]?.[0] ?? null
}

/** A busy machine does not prolong a recovery that was observed. */
function findOwnRecoveryMs(column: Column, { span, drill }: Scene): number | null {
  const observedMs = findRecoveryMs(column, span.toMs)
  if (observedMs === null) return null
  const isExcused = (sample: Sample): boolean =>
    sample.result === 'ok' && isBad(sample, column) && isDueToMachine(sample, drill)
  const after = column.after.map((sample) => (isExcused(sample) ? { ...sample, toMs: sample.fromMs } : sample))
  return findRecoveryMs({ ...column, after }, span.toMs) ?? observedMs
}

function requestCell(column: Column, scene: Scene): MapCell {
  const finding = findObstacle(scene) ?? judgeRequest(column, scene)
  const { behavior } = finding
  const failures = column.during.filter(hasFailed)
  const status = behavior === 'fails' ? commonStatusOf(failures) : null
  const overdue = column.after.filter((sample) => sample.fromMs > scene.dueMs && isBad(sample, column))
  const recoveryMs = findOwnRecoveryMs(column, scene)
  const flags: MapCell['flags'][number][] = []
  if (isFailure(behavior) && scene.mapCase.caller !== null && !isUser(column, scene)) flags.push('collateral')
  if (status !== null && status < 500 && !honestClientErrors.has(status)) flags.push('misleading-status')
  const isStillBad = overdue.some(hasFailed) || overdue.length >= certainFailures
  if (wasHealthy(column) && recoveryMs === null && isStillBad) flags.push('not-recovered')
  const latencyMs = finding.range
    ? typicalLatencyOf(isFailure(behavior) && !isMostlySlow(finding) ? failures : column.during)
    : null
  return { request: column.name, ...finding, status, latencyMs, recoveryMs, flags }
}

function judgeEffect(write: Column, scene: Scene): Finding {
  const { context, starvation } = scene.drill
  if (!wasHealthy(write)) return unknown('the write did not work before the fault')
  const finding = classifyEffect(scene, context.record.originNs, write)
  const isLate = finding.behavior === 'slow' || finding.behavior === 'hangs'
  return isLate && starvation.excuse(scene.span, latencyOf(scene.span) / 2) !== null ? unknown(noCpu) : finding
}

/** The worker has recovered once it has done the job of a write that followed the heal. */
function effectCell(write: Column, scene: Scene): MapCell {
  const { record, effects } = scene.drill.context
  const waits = waitsOf(scene, record.originNs, write.after)
  const backMs = Math.min(...waits.map(({ toMs }) => toMs))
  const isStuck = waits.length > 0 && effects?.doubt === null && effects.outstanding > 0
  return {
    request: effectColumn,
    ...(findObstacle(scene) ?? judgeEffect(write, scene)),
    status: null,
    latencyMs: null,
    recoveryMs: isStuck || backMs === Infinity ? null : backMs - scene.span.toMs,
    flags: isStuck ? ['not-recovered'] : [],
  }
}

function hasUnobservedJobs({ runbook, mapCase }: Scene): boolean {
  const uses = usesOf(runbook.map!.discovery, mapCase)
  const hasEffect = runbook.topology.effect !== undefined && uses.some(({ request }) => request === 'write')
  return uses.length > 0 && uses.every(isOfWorker) && !hasEffect
}

function hasImproved({ name, cells, isNeededToStart }: MapRow, savedMap: SavedMap | undefined): boolean {
  const saved = savedMap?.cases[name] ?? {}
  if (saved === neededToStart) return isNeededToStart === false
  return cells.some(({ request, range }) => range && isWorse(worstAllowed(saved[request] ?? 'ok'), range[1]))
}

/** Undefined unless the drill is a case of a map. */
export function measureRow(drill: DrillMetrics): MeasuredRow | undefined {
  const { record } = drill.context
  const { runbook, operations, originNs } = record
  const mapCase = mapCaseOf(runbook)
  if (mapCase === undefined) return undefined
  const fault = record.faults.find(({ outside }) => !outside)
  const observed = { runbook, operations, fault, effects: record.evidence.effects }
  const span = faultSpanOf(observed, originNs)
  const columns = columnsOf(observed, originNs)
  const dueMs = recoveryDueMs(observed, originNs)
  const scene = { ...observed, mapCase, drill, span, columns, dueMs }

  const cells = columns.map((column) => requestCell(column, scene))
  const write = columns.find(({ name }) => name === 'write')
  if (runbook.topology.effect && write) cells.push(effectCell(write, scene))
  const row: MapRow = { ...mapCase, cells }
  if (fault?.startup !== undefined && record.interruption === null) row.isNeededToStart = couldNotStart(fault)
  const exits = fault === undefined ? [] : exitsDuring(record, fault)
  if (exits.length > 0) row.exited = [...new Set(exits.map(({ container }) => container.replace(/\.[^.]+$/, '')))]
  if (hasUnobservedJobs(scene)) row.hasUnobservedJobs = true
  if (hasImproved(row, runbook.map!.saved)) row.hasImproved = true
  return { row, fault, columns, span, dueMs }
}
