// Finds the start of each incident (a fault group, command or script) and the ends of its observation periods.
import {
  nanoseconds,
  type DrillFiles,
  type Ack,
  type Op,
  type RecordedFault,
  type RecordFile,
  stepsByPath,
} from './files.ts'
import { isFailedOrSlow, outcomeTime, thresholdsOf } from './restored.ts'

export const trafficSteps = ['shift-traffic', 'drain', 'undrain'] as const

export interface Cause {
  readonly cause:
    | 'fault'
    | 'outside'
    | 'outage'
    | 'switchover'
    | 'failover'
    | 'failback'
    | 'exec'
    | 'http'
    | 'manual'
    | (typeof trafficSteps)[number]
  readonly t0Ns: string
  readonly t0: number
  /** The first effect of the group's last fault. */
  readonly lastFault: number
  readonly applied: number
  readonly hasNoEffect?: true
  readonly isTakeover?: boolean
  /** Infinity if a fault never ended. */
  readonly end: number
  readonly isolatedAreas: readonly string[]
}

/** A cause is in effect for this long after its end. */
export const inEffectNs = 30e9

type Step = RecordFile['runbook']['method'][number]

/** Returns each sequential list of steps: the method and every parallel branch. */
function branchesOf(method: readonly Step[]): readonly (readonly Step[])[] {
  const inner = method.flatMap((step) => step.parallel ?? [])
  return [method, ...inner.map((branch) => ('length' in branch ? branch : [branch]))]
}

/** Groups consecutive faults. A fault that is not in the method forms its own group. */
function faultGroups(record: RecordFile): readonly (readonly RecordedFault[])[] {
  const open = new Map(record.faults.map((fault) => [fault.id, fault]))
  const rows: RecordedFault[][] = []
  for (const branch of branchesOf(record.runbook.method)) {
    let row: RecordedFault[] = []
    rows.push(row)
    for (const step of branch) {
      const fault = step.fault === undefined ? undefined : open.get(step.fault.id)
      if (step.fault === undefined) {
        row = []
        rows.push(row)
      } else if (fault !== undefined) {
        open.delete(fault.id)
        row.push(fault)
      }
    }
  }
  const named = rows.map((row) => row.filter(({ background }) => !background))
  return [...named, ...[...open.values()].map((fault) => [fault])].filter(
    (row) => row.length > 0 && row.every(({ background }) => !background),
  )
}

function earliest(times: readonly (string | null | undefined)[], origin: bigint): number {
  return Math.min(...times.map((time) => (typeof time === 'string' ? nanoseconds(time, origin) : Infinity)))
}

/** The start of the heal, or the fault's earlier end; Infinity if there is neither. */
export function healOf({ firstNs, healBeganNs, endedNs, recoveredNs = null }: RecordedFault, origin: bigint): number {
  return earliest(recoveredNs === null ? [healBeganNs, endedNs === firstNs ? null : endedNs] : [recoveredNs], origin)
}

function groupCause(group: readonly RecordedFault[], origin: bigint): Cause {
  const starts = group.map(({ firstNs }) => nanoseconds(firstNs, origin))
  const [t0, lastFault] = [Math.min(...starts), Math.max(...starts)]
  const { firstNs, lastNs = firstNs } = group[starts.indexOf(t0)] as RecordedFault
  return {
    cause: group.some(({ outside }) => outside === true) ? 'outside' : 'fault',
    t0Ns: firstNs,
    t0,
    lastFault,
    applied: lastFault + nanoseconds(lastNs, origin) - t0,
    end: Math.max(...group.map(({ recoveredNs, healedNs }) => earliest([recoveredNs ?? healedNs], origin))),
    isolatedAreas: group.flatMap(({ isolatedAreas = [] }) => isolatedAreas),
  }
}

function stepCause(
  cause: Cause['cause'],
  { fromNs, toNs = fromNs }: RecordFile['steps'][number],
  origin: bigint,
): Cause {
  const t0 = nanoseconds(fromNs, origin)
  return { cause, t0Ns: fromNs, t0, lastFault: t0, applied: t0, end: nanoseconds(toNs, origin), isolatedAreas: [] }
}

export function restoresOf(record: RecordFile): RecordFile['steps'] {
  const planned = stepsByPath(record)
  return record.steps.filter(({ at = '' }) => planned.get(at)?.exec?.restore === true)
}

/** Returns causes in chronological order, excluding those after the load ended. */
export function causesOf(
  { record }: DrillFiles,
  loadEnd: number,
  operations: readonly Op[],
  withEffects = (causes: readonly Cause[]) => causes,
  { acks, lost }: Record<'acks' | 'lost', readonly Ack[]> = { acks: [], lost: [] },
): readonly Cause[] {
  const origin = BigInt(record.originNs)
  const thresholds = thresholdsOf(record)
  const steps = record.steps.filter(({ skipped }) => skipped === undefined)
  const trafficIn = (block: string): readonly Cause[] =>
    steps
      .filter(({ at }) => at?.startsWith(block))
      .flatMap((step) => trafficSteps.filter((kind) => kind === step.kind).map((kind) => stepCause(kind, step, origin)))
  const certain = withEffects([
    ...trafficIn('method'),
    ...faultGroups(record).map((group) => groupCause(group, origin)),
    ...steps.flatMap((step) => (step.action === null ? [] : [stepCause(step.action, step, origin)])),
  ])
  const restores = restoresOf(record)
  const scripts = steps
    .filter((step) => !restores.includes(step))
    .flatMap((step) => (step.kind === 'exec' || step.kind === 'http' ? [stepCause(step.kind, step, origin)] : []))
    .concat(trafficIn('rollback'))
    .sort((left, right) => left.t0 - right.t0)
  const limits = [
    ...[...certain, ...scripts].map(({ t0 }) => t0),
    ...record.faults.map((fault) => healOf(fault, origin)),
  ]
  const bad = operations.filter((op) => !op.isProbe && !op.shed && isFailedOrSlow(op, thresholds))
  const noticed = scripts.filter(({ t0, end }) => {
    const limit = Math.min(end + inEffectNs, ...limits.filter((at) => at > t0))
    const isExplained = (sent: number) => certain.some((other) => sent >= other.t0 - inEffectNs && sent <= other.end)
    const kept = acks
      .filter((ack) => ack.done < limit && !lost.includes(ack))
      .sort((one, other) => one.done - other.done)
    const followedUntil = (kept.at(-1)?.sent ?? -Infinity) - 1e9
    if (lost.some(({ sent, done }) => sent >= t0 && done < followedUntil && !isExplained(sent))) return true
    const active = record.faults.filter(
      (fault) => nanoseconds(fault.firstNs, origin) <= t0 && healOf(fault, origin) > t0,
    )
    const isolated = new Set(active.flatMap(({ isolatedAreas = [] }) => isolatedAreas))
    const before = operations.filter((op) => !op.isProbe && !op.shed && !isolated.has(op.area) && op.intended < t0)
    const isLast = (op: Op) =>
      before.every((other) => other.area !== op.area || other.isWrite !== op.isWrite || other.intended <= op.intended)
    if (active.length > 0 && before.some((op) => isFailedOrSlow(op, thresholds) && isLast(op))) return false
    return bad.some((op) => !isolated.has(op.area) && op.intended >= t0 && outcomeTime(op, thresholds) < limit)
  })
  const causes = certain.length + noticed.length === 0 ? scripts.slice(0, 1) : [...certain, ...noticed]
  return causes.filter(({ t0 }) => t0 < loadEnd).sort((left, right) => left.t0 - right.t0)
}

/** The heals that are horizons of this cause. */
export function healsAfter({ faults, originNs }: RecordFile, { lastFault }: Cause): readonly number[] {
  return faults
    .filter(({ background }) => !background)
    .map((fault) => healOf(fault, BigInt(originNs)))
    .filter((at) => at - lastFault >= 3e9)
}

/** Candidate ends of an incident's observation period, ascending. The last is the end of the load. */
export function observationEnds(
  { record }: DrillFiles,
  causes: readonly Cause[],
  cause: Cause,
  loadEnd: number,
): readonly number[] {
  const inside = [...healsAfter(record, cause), ...causes.map(({ t0 }) => t0)].filter(
    (at) => at > cause.t0 && at < loadEnd,
  )
  return [...new Set([...inside, loadEnd])].sort((left, right) => left - right)
}
