// Decides when a phase of a running case has enough evidence for its cells. Each function returns the unmet conditions,
// and none once further waiting is pointless. Times are relative to now, and so negative.
import { sinceMs } from '#schema/nanoseconds.ts'
import {
  certainFailures,
  classify,
  findRecoveryMs,
  sampleSize,
  slowMs,
  wantedTimeouts,
  wasHealthy,
  worstCaseOf,
} from './classify.ts'
import { classifyEffect } from './effect.ts'
import {
  type CaseObservations,
  type Column,
  columnsOf,
  couldNotStart,
  faultSpanOf,
  hasFailed,
  hasTimedOut,
  recoveryDueMs,
  doubtAbout,
} from './samples.ts'

export interface LiveCase extends CaseObservations {
  readonly nowNs: bigint
}

/** The requests of at least `min` are sampled. After `max`, the smallest sample suffices. */
const samplingMs = { min: 2000, max: 4000 }

/** The mean time between two samples of one request. */
function periodMsOf({ runbook }: LiveCase): number {
  return (1000 * runbook.map!.discovery.requests.length) / runbook.load.rate
}

/** Every operation up to this time has ended. A gap in the sequence numbers is one that has not. */
function findSettledMs({ operations, nowNs }: LiveCase): number {
  const planned = operations.filter(({ probe }) => !probe).toSorted((left, right) => left.seq - right.seq)
  const timesMs = [...Map.groupBy(planned, ({ area }) => area).values()].map((own) => {
    const last = own.find(({ seq }, index) => own[index + 1]?.seq !== seq + 1)!
    return sinceMs(nowNs, last.startedNs ?? last.intendedNs)
  })
  return timesMs.length === 0 ? -Infinity : Math.min(...timesMs)
}

/** A request that fails in the healthy system gets an unknown cell, and does not delay the others for long. */
export function unmetBeforeFault(live: LiveCase): readonly string[] {
  const isReady = ({ before }: Column): boolean =>
    before.length >= (before.some(hasFailed) ? sampleSize.wanted : sampleSize.baseline)
  return columnsOf(live, live.nowNs).flatMap((column) => (isReady(column) ? [] : `too few samples of ${column.name}`))
}

export function unmetDuringFault(live: LiveCase): readonly string[] {
  const { runbook, nowNs } = live
  const { effect } = runbook.topology
  const { fromMs } = faultSpanOf(live, nowNs)
  const periodMs = periodMsOf(live)
  const maxHoldMs = Math.max(3 * runbook.load.timeout, effect?.withinMs ?? 0) + sampleSize.wanted * periodMs
  if (couldNotStart(live.fault) || -fromMs > maxHoldMs) return []

  const columns = columnsOf(live, nowNs)
  const settledMs = findSettledMs(live)
  const sampledMs = settledMs - fromMs
  const needed = sampledMs > samplingMs.max ? sampleSize.min : sampleSize.wanted
  const hangs = ({ during }: Column): boolean => during.filter(hasTimedOut).length >= certainFailures
  const open = columns.filter((column) => !hangs(column))
  const unmet = open.flatMap(({ name, during }) => {
    const settled = during.filter((sample) => sample.fromMs <= settledMs)
    if (settled.length < needed || sampledMs < samplingMs.min) return `too few samples of ${name}`
    const failures = during.filter(hasFailed).length
    if (during.some(hasTimedOut) || (failures > 0 && failures < certainFailures)) return `${name} has begun to fail`
    const quietMs = -Math.max(...during.map(({ toMs }) => toMs))
    return quietMs > slowMs.nominal + periodMs ? `${name} has stopped responding` : []
  })
  const timeouts = columns.flatMap(({ during }) => during).filter(hasTimedOut).length
  if (open.length > 0 && timeouts > 0 && timeouts < wantedTimeouts)
    unmet.push('hanging requests may yet use up the workers')
  const mayBeCold = (column: Column): boolean =>
    worstCaseOf(column, runbook.load.timeout) === 'slow' || classify(column) === 'slow'
  if (live.fault?.startup === 'served' && columns.some(mayBeCold)) unmet.push('the caller may still be warming up')
  const write = columns.find(({ name }) => name === 'write')
  if (effect && write && classifyEffect(live, nowNs, write).behavior === 'unknown')
    unmet.push('effects are outstanding')
  return unmet
}

export function unmetAfterHeal(live: LiveCase): readonly string[] {
  const { nowNs } = live
  const healMs = faultSpanOf(live, nowNs).toMs
  const settledMs = findSettledMs(live)
  if (-recoveryDueMs(live, nowNs) > sampleSize.wanted * periodMsOf(live)) return []
  return columnsOf(live, nowNs).flatMap((column) => {
    const after = column.after.filter((sample) => sample.fromMs <= settledMs || hasFailed(sample))
    const isDecided =
      !wasHealthy(column) || doubtAbout(after) !== undefined || findRecoveryMs({ ...column, after }, healMs) !== null
    return isDecided ? [] : `${column.name} has not recovered`
  })
}
