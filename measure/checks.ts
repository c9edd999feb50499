// Invariants that are checked against the record of every drill, regardless of the runbook's objectives.
import { servicesInTarget } from '#protocol/fault-target.ts'
import type { Check, FaultRecord, Journal } from '#protocol/journal.ts'
import { type Layout, regionsWith, storesIn } from '#protocol/layout.ts'
import { methodLeaves } from '#runbook/method.ts'
import { endsInOutage, isOutageCausedByStarvation, type NoisyArea } from './breakdowns.ts'
import { maxLoadDeviationRatio, type OperationAudit } from './collection.ts'
import { checkFromFailures, type Failure } from '#runtime/failure.ts'
import { sinceMs } from './history.ts'
import type { MeasuredIncident, MeasurementContext } from './incidents.ts'
import { describeUnreadRegions } from './loss.ts'
import type { Span } from './span.ts'
import { isUnproven, type Cause } from './causes.ts'
import { formatMs, formatTiming } from '#runbook/objectives.ts'
import { derivedStores, storeNames, stores } from '#protocol/stores.ts'
import type { DrillRecord, StoreAgreement } from './record/record.ts'
import { windowMs, type Thresholds } from './service.ts'
import { worstOf } from '#runbook/timing.ts'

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
    status: isOver ? 'unknown' : 'pass',
    reason: [`${planned} operations planned`, ...deviations.map(({ text }) => text)].join('; '),
  }
}

export function checkNoDuplicateOperations({ areas }: OperationAudit): Check {
  const repeated = [...areas].filter(([, each]) => each.repeated > 0)
  return {
    name: 'each operation once',
    status: repeated.length === 0 ? 'pass' : 'unknown',
    reason:
      repeated.length === 0
        ? 'no operation was collected twice'
        : repeated.map(([area, each]) => `${each.repeated} operations from ${area} were collected twice`).join('; '),
  }
}

/** Milliseconds since the load started. Messages must name this origin, because reports may use a different one. */
function sinceLoadMs({ load, originNs }: DrillRecord, ns: string | bigint): number {
  return sinceMs(load?.fromNs ?? originNs, ns)
}

function endedEarly(fault: FaultRecord, record: DrillRecord): string | null {
  const { id, endedNs, endedBy, healBeganNs } = fault
  if (endedNs === null || (healBeganNs !== null && BigInt(healBeganNs) <= BigInt(endedNs))) return null
  const at = (ns: string): string => `${formatMs(sinceLoadMs(record, ns))} into the load`
  const heal = healBeganNs === null ? 'it was never healed' : `its heal began ${at(healBeganNs)}`
  return `${id} ended ${at(endedNs)} (${endedBy ?? 'cause unknown'}), ${heal}`
}

const nothingFromOutside = 'nothing from outside'

/** Checks that the drill could monitor the world for external faults. `recordedChecks` adds any that it found. */
export function checkExternalFaultMonitoring(blindMs: number): Check {
  const name = nothingFromOutside
  if (blindMs > maxUnmonitoredMs)
    return { name, status: 'unknown', reason: `the world could not be monitored for ${formatMs(blindMs)}` }
  return { name, status: 'pass', reason: 'no external interference was detected' }
}

/** Formats a fault's active period, for example `from 12.30 s to 20.10 s into the load`. */
export function formatFaultPeriod({ firstNs, healedNs, momentary }: FaultRecord, loadFromNs: bigint): string {
  const at = (ns: string): string => formatMs(sinceMs(loadFromNs, ns))
  if (momentary) return `${at(firstNs)} into the load`
  return `from ${at(firstNs)} ${healedNs === null ? 'on' : `to ${at(healedNs)} into the load`}`
}

/** Example: `docker-pause of app.a from 12.30 s to 20.10 s into the load (docker-pause.1)`. */
export function describeExternalFault({ load, originNs }: DrillRecord, fault: FaultRecord): string {
  const { kind, target, id } = fault
  return `${kind} of ${target} ${formatFaultPeriod(fault, load?.fromNs ?? originNs)} (${id})`
}

/** Differences between a world and a newly created one. */
export interface WorldDifferences {
  /** Containers that are not running, such as `app.a`. */
  readonly dead: readonly string[]
  /** Problems with roles and services. */
  readonly state: readonly string[]
  /** Leftover faults and link changes. */
  readonly left: readonly string[]
}

const isHarness = (container: string): boolean => container === 'wan' || container.startsWith('client.')

/** Matches a second write region, as reported by world/view/conditions.ts. A stopped container cannot cause that. */
const isOwnFailure = (problem: string): boolean => problem.includes('accepts writes outside')

/**
 * Checks that the world has returned to its initial state. Reports `unknown` instead of `fail` if every difference is
 * due to a stopped harness container or to a container that was killed externally, for example by a Docker restart.
 */
export function checkWorldIsFresh({ dead, state, left }: WorldDifferences, faults: readonly FaultRecord[]): Check {
  const name = 'the world equals a fresh one'
  const missing = [...dead.map((each) => `container ${each} is not running`), ...state, ...left]
  if (missing.length === 0)
    return {
      name,
      status: 'pass',
      reason: 'roles match the topology, all containers are running, all replicas are streaming, no faults remain',
    }
  const affected = faults
    .filter(({ outside, healedNs }) => outside && healedNs === null)
    .flatMap(({ target }) => servicesInTarget(target).map((each) => each.name))
  const isStateExplained = dead.some((each) => affected.includes(each)) && !state.some(isOwnFailure)
  const isExplained =
    left.length === 0 &&
    (state.length === 0 || isStateExplained) &&
    dead.every((each) => isHarness(each) || affected.includes(each))
  return { name, status: isExplained ? 'unknown' : 'fail', reason: missing.join('; ') }
}

/** An external fault makes the result `unknown`, because the drill no longer matches its runbook. */
function checkNoExternalFaults(record: DrillRecord, recorded: Check): Check {
  const found = record.faults.filter(({ outside }) => outside)
  if (found.length === 0) return recorded
  const details = found.map((each) => describeExternalFault(record, each)).join('; ')
  return { name: nothingFromOutside, status: 'unknown', reason: `external interference: ${details}` }
}

/** Returns the checks made during the drill, corrected where the rest of the record contradicts them. */
export function recordedChecks(record: DrillRecord): readonly Check[] {
  const read = storesRead(record)
  return record.checks.map((each) =>
    each.name === read?.name ? read : each.name === nothingFromOutside ? checkNoExternalFaults(record, each) : each,
  )
}

/** Matches `endedBy` when a `for` duration ran out (chaos/watchdog/fault-monitor.ts). Stored drills have both wordings. */
const expiryReason = /^(it expired|its time was over) \(/

/** Checks that no fault ended early. A fault with a `for` duration and no heal step is allowed to expire. */
export function checkFaultsStayedActive(record: DrillRecord, healed: ReadonlySet<string>): Check {
  const own = record.faults.filter(({ outside }) => !outside)
  const lasting = own.filter(({ momentary }) => !momentary)
  const early = lasting.flatMap((fault) => {
    const isPlanned = !healed.has(fault.id) && expiryReason.test(fault.endedBy ?? '')
    return isPlanned || isUnproven(fault) ? [] : (endedEarly(fault, record) ?? [])
  })
  const blind = lasting.filter(({ blindMs }) => blindMs > maxUnmonitoredMs)
  const unproven = own.filter(isUnproven)
  const unended = own.filter(
    ({ id, endedNs, healBeganNs }) => healed.has(id) && endedNs === null && healBeganNs === null,
  )
  const name = 'faults active until healed'
  if (early.length > 0) return { name, status: 'fail', reason: early.join('; ') }
  if (unproven.length > 0)
    return { name, status: 'unknown', reason: unproven.map(({ id, endedBy }) => `${id}: ${endedBy}`).join('; ') }
  if (unended.length > 0)
    return { name, status: 'unknown', reason: `no heal was recorded for ${unended.map(({ id }) => id).join(', ')}` }
  if (blind.length > 0)
    return {
      name,
      status: 'unknown',
      reason: blind.map(({ id, blindMs }) => `${id} could not be monitored for ${formatMs(blindMs)}`).join('; '),
    }
  return {
    name,
    status: 'pass',
    reason: lasting.length === 0 ? 'no persistent faults' : lasting.map(({ id }) => id).join(', '),
  }
}

/** Checks that every uninterrupted drill must record. */
const requiredChecks = [nothingFromOutside, 'every store was read', 'the world equals a fresh one'] as const

/** Returns an `unknown` result for each required check that is missing from the record. */
export function missingChecks({ interruption, checks }: DrillRecord): readonly Check[] {
  if (interruption !== null) return []
  return requiredChecks
    .filter((name) => checks.every((each) => each.name !== name))
    .map((name) => ({ name, status: 'unknown', reason: 'this check is missing from the record' }))
}

/** Verifies the recorded result against the final reads, in case the drill skipped a region. */
function storesRead(record: DrillRecord): Check | null {
  const { finalReads, interruption, checks } = record
  const recorded = checks.find(({ name }) => name === 'every store was read')
  const unread = [
    finalReads.postgres === null ? 'Postgres of the primary was not read' : null,
    ...derivedStores.map((store) => describeUnreadRegions(record, store)),
  ].filter((each) => each !== null)
  if (recorded === undefined || recorded.status !== 'pass' || unread.length === 0) return recorded ?? null
  return { ...recorded, status: interruption === null ? 'fail' : 'unknown', reason: unread.join('; ') }
}

/** The failure that an incident causes; excused if CPU starvation explains the outage in `span`. */
function toFailure(context: MeasurementContext, { id }: Cause, description: string, span: Span): Failure {
  const excuse = isOutageCausedByStarvation(context, span) ? context.starvation.excuse(span, 0) : null
  return { reason: `${id}: ${description}${excuse === null ? '' : `, ${excuse}`}`, isExcused: excuse !== null }
}

/** @param allowed the limit set by the `unexplained-incidents` objective */
export function checkNoUnexplainedOutage(
  record: DrillRecord,
  context: MeasurementContext,
  incidents: readonly MeasuredIncident[],
  allowed: number,
): Check {
  const all = incidents.filter(({ cause }) => cause.kind === 'unexplained')
  const name = 'no unexplained outage'
  const details = all.map(({ cause, restored, untilMs }) => {
    const description = `${cause.title} ${formatMs(sinceLoadMs(record, cause.t0Ns))} into the load, restored ${formatTiming(restored)}`
    // Stop at the next fault or command: later conditions cannot explain why the outage started.
    return toFailure(context, cause, description, {
      fromMs: cause.t0Ms,
      toMs: Math.min(cause.t0Ms + restored.highMs, untilMs),
    })
  })
  const ofService = all.filter(
    ({ restored }, index) => restored.unknown === null && details[index]?.isExcused === false,
  )
  const status = ofService.length > allowed ? 'fail' : all.length > allowed ? 'unknown' : 'pass'
  const reason = details.map((each) => each.reason).join('; ')
  return { name, status, reason: reason || 'every outage began with a fault, an operator command or a heal' }
}

/** Errors too rare to form an incident can still add up to a failed steady-state check. */
export function checkSteadyState(noisy: readonly NoisyArea[], { p99Ms }: Thresholds): Check {
  const details = noisy.map(
    ({ area, isCausedByStarvation, all, failed, slow }) =>
      `${area}: ${failed} of ${all} operations failed and ${slow} took longer than ${formatMs(p99Ms)}${isCausedByStarvation ? ', but CPU starvation can explain the excess' : ''}`,
  )
  return {
    name: 'steady state between incidents',
    status:
      details.length === 0
        ? 'pass'
        : noisy.every(({ isCausedByStarvation }) => isCausedByStarvation)
          ? 'unknown'
          : 'fail',
    reason: details.join('; ') || 'the steady-state hypothesis was met within random variation',
  }
}

/**
 * Fails if an outage is still in progress when the load ends, regardless of the objectives. Skipped if the drill was
 * interrupted or aborted, or if the last `hold` step expects writes to be rejected.
 */
export function checkServiceRecovered(
  record: DrillRecord,
  context: MeasurementContext,
  incidents: readonly MeasuredIncident[],
): readonly Check[] {
  const { runbook, interruption } = record
  const lastHold = methodLeaves(runbook).findLast(({ step }) => step.hold !== undefined)
  if (interruption !== null || lastHold?.step.expect?.acked !== undefined) return []
  const details = incidents.flatMap(({ cause, areas: measured, firstWrite }) => {
    if (cause.kind === 'outside') return []
    const overdue = { fromMs: cause.t0Ms + (runbook.objectives.rto ?? 0), toMs: context.load.toMs }
    const out = [...measured].filter(([, each]) => each.restored.stillOutMs !== null)
    const worst = worstOf(out.map(([, each]) => each.restored))
    if (worst !== null && out.some(([area]) => endsInOutage(context, area)))
      return [toFailure(context, cause, formatTiming(worst), overdue)]
    const withoutMs = firstWrite.stillOutMs ?? 0
    const failure = toFailure(context, cause, `no write was acked again for ${formatMs(withoutMs)}`, overdue)
    // A gap shorter than one window is inconclusive: it may or may not be the start of a long outage.
    return withoutMs === 0 ? [] : [{ ...failure, isExcused: failure.isExcused || withoutMs <= windowMs }]
  })
  return [
    checkFromFailures('service recovered', details, {
      passed: 'no outage was in progress when the load ended',
    }),
  ]
}

function agreementOf(layout: Layout, { store, differing, unread, regions: compared }: StoreAgreement): Check['status'] {
  if (differing > 0 && unread === null) return 'fail'
  return unread !== null || compared.length < regionsWith(layout, store).length ? 'unknown' : 'pass'
}

const writeId = /\border ([\w-]+)/

/**
 * Checks that the stores of all regions have the same rows. Skipped if an interruption prevented the comparison.
 * @param gone IDs of writes that Postgres lost or discarded in a rewind. With `commit: async`, their events and
 * projections may still exist in any region.
 */
export function checkStoresAgree(
  { agreement, interruption, runbook }: DrillRecord,
  gone: ReadonlySet<string>,
): readonly Check[] {
  const name = 'stores of all regions agree'
  if (agreement.length === 0 && interruption !== null) return []
  const ordersOf = ({ orders, differences }: StoreAgreement): readonly string[] =>
    orders ?? differences.map((each) => writeId.exec(each)?.[1] ?? '')
  const isExplained = (each: StoreAgreement): boolean => {
    const { store, regions: compared, differing } = each
    const isPlausible = store !== 'postgres' && differing > 0 && differing <= gone.size * compared.length
    return isPlausible && ordersOf(each).every((id) => gone.has(id))
  }
  const states = agreement.map((each) => (isExplained(each) ? 'pass' : agreementOf(runbook.topology, each)))
  const absent = storesIn(runbook.topology, storeNames).filter((store) =>
    agreement.every((each) => each.store !== store),
  )
  if (absent.length > 0) states.push('unknown')
  const status = (['fail', 'unknown', 'pass'] as const).find((each) => states.includes(each)) ?? 'unknown'
  const details = agreement.map((each) => {
    const { store, regions: compared, rows, differing, differences, unread } = each
    if (unread !== null) return `${store}: not compared: ${unread}`
    const head = `${store} of ${compared.join(', ')}: ${rows} ${stores[store].compared}`
    if (differing === 0) return `${head} agree`
    if (isExplained(each)) return `${head}, ${differing} from orders that Postgres lost`
    return `${head}, ${differing} differ: ${differences.slice(0, 3).join('; ')}`
  })
  const reason = [...details, ...absent.map((store) => `${store}: not compared`)].join('; ')
  return [{ name, status, reason }]
}

/** Explains why uncollected events make the number of false failovers unknown; null if they do not. */
export function describeUncollectedEvents({ unheard }: DrillRecord, found: Journal['falseFailovers']): string | null {
  if (found !== null && found > 0) return null
  return unheard.length === 0 ? null : `not all events were collected: ${unheard.join('; ')}`
}
