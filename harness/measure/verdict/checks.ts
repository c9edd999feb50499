// Invariants that are checked against the record of every drill, regardless of the runbook's objectives.
import { servicesInTarget } from '#protocol/fault-target.ts'
import { type Check, type FaultRecord, isUnproven } from '#protocol/journal.ts'
import type { Area } from '#protocol/sites.ts'
import { allLeaves, expectsFinalOutage } from '#protocol/runbook-steps.ts'
import { formatMs } from '#protocol/values.ts'
import { checkFromFailures, type Failure } from '#runtime/failure.ts'
import { sinceMs, type Span } from '#protocol/nanoseconds.ts'
import { formatTiming } from './evaluate-objective.ts'
import { worstOf } from '../timing.ts'
import { maxLoadDeviationRatio, type OperationAudit } from '../history/collection.ts'
import { endsInOutage, isOutageCausedByStarvation, type NoisyArea } from '../incidents/breakdowns.ts'
import { type Cause, failoverOf, restoreSteps } from '../incidents/causes.ts'
import { type Thresholds, windowMs } from '../incidents/service.ts'
import type { LossReport } from '../metrics/loss.ts'
import type { DrillRecord } from '../record.ts'
import { describeExternalFault } from '../uncertainty/excuses.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'
import { timeoutsOf } from '../uncertainty/cut-off.ts'
import type { History } from '../history/history.ts'
import { roundAt } from '../incidents/context.ts'

/** If monitoring is interrupted for longer than this, the state of a fault is unknown. */
const maxUnmonitoredMs = 10_000

/** Reports `unknown` if so many operations were missing, late or shed by the client that the results are unreliable. */
export function checkLoadAsPlanned({ areas }: OperationAudit): Check {
  const name = 'load as planned'
  const deviations = [...areas].flatMap(([area, { planned, missing, outside, late, shed, reason }]) => {
    const parts = [
      ...(outside === 0 ? [] : [`${outside} that were not planned`]),
      ...(missing === 0 ? [] : [`${missing} missing`]),
      ...(late === 0 ? [] : [`${late} sent late by the client`]),
      ...(shed === 0 ? [] : [`${shed} shed by the client`]),
    ]
    const share = planned === 0 ? 0 : (missing + late + shed) / planned
    const why = reason === null ? '' : `: ${reason}`
    return parts.length === 0
      ? []
      : [{ share, outside, text: `${area}: ${parts.join(', ')} of ${planned} (${(share * 100).toFixed(1)} %)${why}` }]
  })
  const isOver = deviations.some(({ share, outside }) => share > maxLoadDeviationRatio || outside > 0)
  const planned = [...areas.values()].reduce((sum, each) => sum + each.planned, 0)
  return {
    name,
    kind: 'validity',
    status: isOver ? 'unknown' : 'pass',
    reason: [`${planned} operations planned`, ...deviations.map(({ text }) => text)].join('; '),
  }
}

export function checkNoDuplicateOperations({ areas }: OperationAudit): Check {
  const failures = [...areas].flatMap(([area, { repeated }]) =>
    repeated === 0 ? [] : { reason: `${repeated} operations from ${area} were collected twice`, isExcused: true },
  )
  const passed = 'no operation was collected twice'
  return checkFromFailures('each operation once', failures, { kind: 'validity', passed })
}

/** Formats a time relative to the first fault or, without one, to the start of the load. */
function formatMoment({ faults, load, originNs }: DrillRecord, ns: string | bigint): string {
  const fault = faults.find(({ background, outside }) => !background && !outside)
  if (fault === undefined) return `${formatMs(sinceMs(load?.fromNs ?? originNs, ns))} into the load`
  const ms = sinceMs(BigInt(fault.firstNs), ns)
  return `${formatMs(Math.abs(ms))} ${ms < 0 ? 'before' : 'after'} fault ${fault.id}`
}

/** Appears only if an area's last HTTP response rejected the credentials, which looks like an outage that never ends. */
export function checkCredentials(record: DrillRecord): readonly Check[] {
  const answered = record.operations.filter(({ status }) => status !== null)
  const [first] = [...Map.groupBy(answered, ({ area }) => area).values()].flatMap(
    (own) => own[own.findLastIndex(({ status, stale }) => stale || (status !== 401 && status !== 403)) + 1] ?? [],
  )
  if (first === undefined) return []
  const reason = `the credentials were rejected (status ${first.status}) from ${formatMoment(record, first.doneNs)} until the end of the load; if a token has expired, add a login to the workload`
  return [{ name: 'credentials accepted', kind: 'validity', status: 'unknown', reason }]
}

function endedEarly(fault: FaultRecord, record: DrillRecord): string | null {
  const { id, endedNs, endedBy, healBeganNs } = fault
  if (endedNs === null || (healBeganNs !== null && BigInt(healBeganNs) <= BigInt(endedNs))) return null
  const at = (ns: string): string => formatMoment(record, ns)
  const heal = healBeganNs === null ? 'it was never healed' : `its heal began ${at(healBeganNs)}`
  return `${id} had ended by ${at(endedNs)} (${endedBy ?? 'cause unknown'}), ${heal}`
}

const nothingFromOutside = 'nothing from outside'
export const everyStoreRead = 'every store was read'

export function checkAllStoresRead(problems: readonly Failure[], isInterrupted: boolean): Check {
  const passed = 'the primary, and any other stores in every region that has them'
  return checkFromFailures(everyStoreRead, problems, { kind: 'validity', passed, isInterrupted })
}

/** Checks that the drill could monitor the world for external faults. `recordedChecks` adds any that it found. */
export function checkExternalFaultMonitoring(unmonitoredMs: number): Check {
  const check = { name: nothingFromOutside, kind: 'validity' } as const
  if (unmonitoredMs > maxUnmonitoredMs)
    return { ...check, status: 'unknown', reason: `the world could not be monitored for ${formatMs(unmonitoredMs)}` }
  return { ...check, status: 'pass', reason: 'no external interference was detected' }
}

/** Differences between a world and a newly created one. */
export interface WorldDifferences {
  /** Containers that are not running, such as `app.a`. */
  readonly dead: readonly string[]
  /** Problems with roles and services. */
  readonly state: readonly string[]
  /** Leftover faults and link changes. */
  readonly left: readonly string[]
  /** A stopped container cannot explain this problem. */
  readonly hasSeveralPrimaries?: boolean
}

const isHarness = (container: string): boolean => container === 'wan' || container.startsWith('client.')

/**
 * Checks that the world has returned to its initial state. Reports `unknown` instead of `fail` if every difference is
 * due to a stopped harness container or to a container that was killed externally, for example by a Docker restart.
 */
export function checkWorldIsFresh(
  { dead, state, left, hasSeveralPrimaries }: WorldDifferences,
  faults: readonly FaultRecord[],
): Check {
  const check = { name: 'the world equals a fresh one', kind: 'liveness' } as const
  const missing = [...dead.map((each) => `container ${each} is not running`), ...state, ...left]
  if (missing.length === 0)
    return {
      ...check,
      status: 'pass',
      reason: 'roles match the topology, all containers are running, no replica reports a problem, no faults remain',
    }
  const affected = faults
    .filter(({ outside, healedNs }) => outside && healedNs === null)
    .flatMap(({ target }) => servicesInTarget(target).map((each) => each.name))
  const isStateExplained = dead.some((each) => affected.includes(each)) && !hasSeveralPrimaries
  const isExplained =
    left.length === 0 &&
    (state.length === 0 || isStateExplained) &&
    dead.every((each) => isHarness(each) || affected.includes(each))
  return { ...check, status: isExplained ? 'unknown' : 'fail', reason: missing.join('; ') }
}

/** An external fault makes the result `unknown`, because the drill no longer matches its runbook. */
function checkNoExternalFaults(record: DrillRecord, recorded: Check): Check {
  const found = record.faults.filter(({ outside }) => outside)
  if (found.length === 0) return recorded
  const details = found.map((each) => describeExternalFault(record, each)).join('; ')
  return { name: nothingFromOutside, kind: 'validity', status: 'unknown', reason: `external interference: ${details}` }
}

/** Returns the checks made during the drill, corrected where the rest of the record contradicts them. */
export function recordedChecks(record: DrillRecord, losses: readonly LossReport[]): readonly Check[] {
  const read = storesRead(record, losses)
  return record.checks.map((each) =>
    each.name === read?.name ? read : each.name === nothingFromOutside ? checkNoExternalFaults(record, each) : each,
  )
}

/** Checks that no fault ended early. A fault with a `for` duration and no heal step is allowed to expire. */
export function checkFaultsStayedActive(record: DrillRecord, healed: ReadonlySet<string>): Check {
  const own = record.faults.filter(({ outside }) => !outside)
  const lasting = own.filter(({ momentary }) => !momentary)
  const early = lasting.flatMap((fault) => {
    const isPlanned = !healed.has(fault.id) && fault.expired === true
    return isPlanned || isUnproven(fault) ? [] : (endedEarly(fault, record) ?? [])
  })
  const blind = lasting.filter(({ unmonitoredMs }) => unmonitoredMs > maxUnmonitoredMs)
  const unproven = own.filter(isUnproven)
  const unended = own.filter(
    ({ id, endedNs, healBeganNs }) => healed.has(id) && endedNs === null && healBeganNs === null,
  )
  const check = { name: 'faults active until healed', kind: 'validity' } as const
  if (early.length > 0) return { ...check, status: 'fail', reason: early.join('; ') }
  const doubts = (reasons: readonly string[]): Check => ({ ...check, status: 'unknown', reason: reasons.join('; ') })
  if (unproven.length > 0) return doubts(unproven.map(({ id, endedBy }) => `${id}: ${endedBy}`))
  const idle = own.filter(({ matchedPackets }) => matchedPackets === 0)
  if (idle.length > 0)
    return doubts(idle.map(({ id }) => `${id} matched no traffic: check its target, port and duration`))
  if (unended.length > 0) return doubts([`no heal was recorded for ${unended.map(({ id }) => id).join(', ')}`])
  if (blind.length > 0)
    return doubts(blind.map(({ id, unmonitoredMs }) => `${id} could not be monitored for ${formatMs(unmonitoredMs)}`))
  return { ...check, status: 'pass', reason: lasting.map(({ id }) => id).join(', ') || 'no persistent faults' }
}

/** Lists an unplanned host loss first, and makes the checks that failed only after it `unknown`. */
export function excuseHostLoss({ faults, events, steps }: DrillRecord, checks: Check[]): Check[] {
  const loss = faults.find(({ kind, outside }) => kind === 'host-loss' && outside)
  if (loss === undefined) return checks
  const failedNs: Readonly<Record<string, readonly string[]>> = {
    'abort condition': events.flatMap((it) => (it.source === 'harness' && it.kind === 'aborted' ? it.atNs : [])),
    rollback: steps.flatMap(({ at, failed, toNs }) => (at.startsWith('rollback') && failed !== null ? toNs : [])),
    'faults active until healed': faults.flatMap(({ endedNs }) => endedNs ?? []),
  }
  const isExcused = ({ name }: Check) => failedNs[name]?.every((ns) => BigInt(ns) >= BigInt(loss.firstNs))
  return checks
    .map((each): Check => (each.status === 'fail' && isExcused(each) ? { ...each, status: 'unknown' } : each))
    .toSorted((left, right) => Number(right.name === 'drill complete') - Number(left.name === 'drill complete'))
}

/** Checks that every uninterrupted drill must record. */
const requiredChecks = [nothingFromOutside, everyStoreRead, 'the world equals a fresh one'] as const

/** Returns an `unknown` result for each required check that is missing from the record. */
export function missingChecks({ interruption, checks, stack, runbook }: DrillRecord): readonly Check[] {
  if (interruption !== null) return []
  return (runbook.isWatch ? [everyStoreRead] : requiredChecks)
    .filter((name) => name !== everyStoreRead || !stack.isAvailabilityOnly)
    .filter((name) => checks.every((each) => each.name !== name))
    .map((name) => ({ name, kind: 'validity', status: 'unknown', reason: 'this check is missing from the record' }))
}

/** Verifies the recorded result against the final reads, in case the drill skipped a region. */
function storesRead({ interruption, checks }: DrillRecord, losses: readonly LossReport[]): Check | null {
  const recorded = checks.find(({ name }) => name === everyStoreRead)
  const unread = losses.flatMap((each) => each.unread ?? [])
  if (recorded === undefined || recorded.status !== 'pass' || unread.length === 0) return recorded ?? null
  return { ...recorded, status: interruption === null ? 'fail' : 'unknown', reason: unread.join('; ') }
}

/** The failure that an incident causes; excused if CPU starvation explains the outage in `span`. */
function toFailure({ context, excuses }: DrillMetrics, { id }: Cause, description: string, span: Span): Failure {
  const excuse = isOutageCausedByStarvation(context, excuses.starvation, span)
    ? excuses.starvation.excuse(span, 0)
    : null
  return { reason: `${id}: ${description}${excuse === null ? '' : `, ${excuse}`}`, isExcused: excuse !== null }
}

export function checkNoUnexplainedOutage(metrics: DrillMetrics): Check {
  const { record } = metrics.context
  const allowed = record.runbook.objectives['unexplained-incidents'] ?? 0
  const all = metrics.incidents.filter(({ cause }) => cause.kind === 'unexplained')
  const name = 'no unexplained outage'
  const details = all.map(({ cause, restored, untilMs }) => {
    const description = `${cause.title} ${formatMoment(record, cause.t0Ns)}, restored ${formatTiming(restored)}`
    // Stop at the next fault or command: later conditions cannot explain why the outage started.
    return toFailure(metrics, cause, description, {
      fromMs: cause.t0Ms,
      toMs: Math.min(cause.t0Ms + restored.highMs, untilMs),
    })
  })
  const ofService = all.filter(
    ({ restored }, index) => restored.unknown === null && details[index]?.isExcused === false,
  )
  const status = ofService.length > allowed ? 'fail' : all.length > allowed ? 'unknown' : 'pass'
  const reason = details.map((each) => each.reason).join('; ')
  return {
    name,
    kind: 'liveness',
    status,
    reason: reason || 'every outage began with a fault, an operator command or a heal',
  }
}

/** Errors too rare to form an incident can still add up to a failed steady-state check. */
export function checkSteadyState(noisy: readonly NoisyArea[], { p99Ms }: Thresholds): Check {
  const failures = noisy.map(({ areas, isCausedByStarvation, all, failed, slow }) => ({
    reason: `${areas.join(', ')}: ${failed} of ${all} operations failed and ${slow} took longer than ${formatMs(p99Ms)}${isCausedByStarvation ? ', but CPU starvation can explain the excess' : ''}`,
    isExcused: isCausedByStarvation,
  }))
  const passed = 'the steady-state hypothesis was met within random variation'
  return checkFromFailures('steady state between incidents', failures, { kind: 'liveness', passed })
}

/**
 * Fails if an outage is still in progress when the load ends, regardless of the objectives. In a drill that ended early,
 * it judges only the outages after a heal, and only if the drill gave up waiting for a steady state.
 */
export function checkServiceRecovered(metrics: DrillMetrics): readonly Check[] {
  const { context, incidents } = metrics
  const { runbook, interruption } = context.record
  const hasSilentGroup = (area: Area): boolean =>
    context.services.get(area)?.runs.some(({ nextMs }) => nextMs === Infinity) === true
  const isUnconfirmed = (area: Area): boolean =>
    hasSilentGroup(area) &&
    context.services.get(area)?.service.lastBadMs(context.load.toMs - windowMs, Infinity) === null
  const hasGivenUp = timeoutsOf(context.record, 'steady').length > 0
  const judged = incidents.filter(({ cause }) => interruption === null || (hasGivenUp && cause.kind === 'heal'))
  if (expectsFinalOutage(runbook) || (interruption !== null && judged.length === 0)) return []
  const details = judged.flatMap(({ cause, areas: measured, firstWrite, cutOff }) => {
    // The objective `app-recovery` judges a database failover.
    if (cause.kind === 'outside' || failoverOf(context.record, cause)) return []
    const round = roundAt(context, cause.t0Ms)
    const overdue = { fromMs: cause.t0Ms + (runbook.objectives.rto ?? 0), toMs: round.load.toMs }
    const out = [...measured].filter(([, each]) => each.restored.ongoingOutageMs !== null && each.isolation === null)
    const worst = worstOf(out.map(([, each]) => each.restored))
    if (worst !== null && out.some(([area]) => endsInOutage(round, area) && !isUnconfirmed(area)))
      return [toFailure(metrics, cause, `${formatTiming(worst)} (${out.map(([area]) => area).join(', ')})`, overdue)]
    const silent = 'a client group sent nothing after its last failure; hold for longer or raise load.rate'
    if (firstWrite.ongoingOutageMs === null && out.some(([area]) => hasSilentGroup(area)))
      return [{ ...toFailure(metrics, cause, silent, overdue), isExcused: true }]
    if (cutOff.isByCleanup && firstWrite.ongoingOutageMs === null)
      return [{ reason: `${cause.id}: ${cutOff.restored}`, isExcused: true }]
    // Writes that the client withheld until the end do not show whether the service had recovered.
    const isWithheld = context.operations.findLast(({ kind }) => kind === 'write')?.shed === true
    const triedMs = (round.writes().sent.at(-1)?.sentMs ?? cause.t0Ms) - cause.t0Ms
    if (isWithheld && triedMs <= (runbook.objectives.rto ?? Infinity) && firstWrite.ongoingOutageMs !== null)
      return [{ reason: `${cause.id}: the load client sent no more writes`, isExcused: true }]
    const withoutMs = firstWrite.ongoingOutageMs ?? 0
    const failure = toFailure(metrics, cause, `no write was acked again for ${formatMs(withoutMs)}`, overdue)
    // A gap shorter than one window is inconclusive: it may or may not be the start of a long outage.
    return withoutMs === 0 ? [] : [{ ...failure, isExcused: failure.isExcused || withoutMs <= windowMs }]
  })
  return [
    checkFromFailures('service recovered', details, {
      kind: 'liveness',
      passed: 'no outage was in progress when the load ended',
    }),
  ]
}

/** A backup of several shards is not taken at one instant. */
const backupSkewMs = 2000

/** Counts the lost writes that are older than a surviving write from before the first fault. A backup's age explains none. */
function countBackupGaps({ record, lost, acks }: History): number {
  const faultMs = Math.min(...record.faults.map(({ firstNs }) => sinceMs(record.originNs, firstNs)))
  const missing = new Set(lost)
  const newest = acks.findLast((ack) => ack.doneMs < faultMs && !missing.has(ack))
  if (newest === undefined || record.faults.length === 0) return 0
  return [...missing].filter(({ doneMs }) => doneMs < newest.sentMs - backupSkewMs).length
}

/** Appears if a restore step ran. `earlier data survives` and the RPO judge the contents of the backup. */
export function checkBackupRestored(history: History): readonly Check[] {
  const { record, lost, acks } = history
  const result = (status: Check['status'], reason: string): readonly Check[] => [
    { name: 'backup restored', kind: 'safety', status, reason },
  ]
  const restores = restoreSteps(record)
  const last = restores.at(-1)
  if (last === undefined) return []
  // A step that was interrupted has the same error as the drill.
  const failures = record.steps.filter(({ failed }) => failed !== null && failed !== record.interruption)
  const restore = restores.find((step) => failures.includes(step))
  if (restore !== undefined) return result('fail', `the restore failed: ${restore.failed}`)
  const endMs = sinceMs(record.originNs, last.toNs)
  if (acks.every(({ sentMs }) => sentMs < endMs)) {
    const hasGivenUp = failures.some(({ at }) => at.startsWith('method'))
    return result(
      hasGivenUp ? 'fail' : 'unknown',
      'no write succeeded after the restore; the backup may be empty or damaged',
    )
  }
  const gaps = countBackupGaps(history)
  if (gaps > 0) return result('fail', `the backup lacks ${gaps} acked writes although it has later ones`)
  if (lost?.length === 0)
    return result('unknown', 'not even the last write was lost, so the data may have survived without the backup')
  const tookMs = restores.reduce((sum, { fromNs, toNs }) => sum + sinceMs(BigInt(fromNs), toNs), 0)
  return result('pass', `the restore took ${formatMs(tookMs)}`)
}

export function checkEarlierData({ record, lostMarkers, lost, acks }: History): readonly Check[] {
  const result = (status: Check['status'], reason: string): readonly Check[] => [
    { name: 'earlier data survives', kind: 'safety', status, reason },
  ]
  const isFirstLost = acks.length > 0 && lost?.[0] === acks[0]
  if (record.markers === undefined && !isFirstLost) return []
  const count = record.markers?.filter(({ outcome }) => outcome === 'ok').length ?? 0
  if (count === 0) return result('unknown', 'no marker key was acked before the load')
  if (record.finalReads.primary === null) return result('unknown', 'the marker keys could not be read')
  if (lostMarkers.length === 0) return result('pass', `all ${count} marker keys from before the load were found`)
  const reason = `earlier data was lost: ${lostMarkers.length} of ${count} marker keys from before the load are gone`
  const accepting = allLeaves(record.runbook).flatMap(({ at, step: { action } }) =>
    action?.['accept-data-loss'] && !action.outcomes?.includes('refused') ? at : [],
  )
  if (record.steps.some(({ at, action, failed }) => accepting.includes(at) && action !== null && failed === null))
    return result('pass', `${reason}, which an operator accepted`)
  if (restoreSteps(record).length > 0) return result('fail', `${reason}. The restored backup was empty or too old`)
  // Lag cannot explain why the last primary lost its own writes.
  if (lost?.some(({ node }) => node !== null && node === acks.at(-1)?.node)) return result('fail', reason)
  // The lag of a real replica may exceed the whole run, and still be within the objective.
  if (record.runbook.topology.external && (record.runbook.objectives.rpo ?? 0) > 0)
    return result('unknown', `${reason}, so the new primary lagged behind by more than can be measured; start earlier`)
  return result('fail', `${reason}. If replication lags by design, make the first hold longer than the lag`)
}
