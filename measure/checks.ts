// The checks of every drill that are made from its record: what may never be, whatever the runbook demands.
import { servicesNamed } from '#protocol/fault-target.ts'
import type { Check, FaultRecord, Journal } from '#protocol/journal.ts'
import { type Layout, regionsWith, storesIn } from '#protocol/layout.ts'
import { methodLeaves } from '#runbook/method.ts'
import { endsInOutage, isOutageOfStarvation, type Noise } from './breakdowns.ts'
import { unplannedShare, type Account } from './collection.ts'
import { checkOf, type Failure } from '#runtime/failure.ts'
import { sinceMs } from './history.ts'
import type { IncidentMeasured, Scene } from './incidents.ts'
import { unreadWords } from './loss.ts'
import type { Span } from './span.ts'
import { isUnproven, type Cause } from './causes.ts'
import { formatMs, formatTiming } from '#runbook/objectives.ts'
import { derivedStores, storeNames, stores } from '#protocol/stores.ts'
import type { DrillRecord, StoreAgreement } from './record/record.ts'
import { windowMs, type Thresholds } from './service.ts'
import { worstOf } from '#runbook/timing.ts'

/** A fault that nobody could look at for longer may have been anything. */
const longestBlindMs = 10_000

/** The client's doing, or the harness's: what is above the share makes the service's figures worth nothing. */
export function loadAsPlanned({ areas }: Account): Check {
  const name = 'load as planned'
  const words = [...areas].flatMap(([area, { planned, missing, outside, late, shed, reason }]) => {
    const parts = [
      ...(outside === 0 ? [] : [`${outside} that were not planned`]),
      ...(missing === 0 ? [] : [`${missing} missing`]),
      ...(late === 0 ? [] : [`${late} late by the client`]),
      ...(shed === 0 ? [] : [`${shed} shed by the client`]),
    ]
    const share = planned === 0 ? 0 : (missing + late + shed) / planned
    const why = reason === null ? '' : `: ${reason}`
    return parts.length === 0
      ? []
      : [{ share, outside, text: `${area}: ${parts.join(', ')} of ${planned} (${(share * 100).toFixed(1)} %)${why}` }]
  })
  const isOver = words.some(({ share, outside }) => share > unplannedShare || outside > 0)
  const planned = [...areas.values()].reduce((sum, each) => sum + each.planned, 0)
  return {
    name,
    status: isOver ? 'unknown' : 'pass',
    reason: [`${planned} operations planned`, ...words.map(({ text }) => text)].join('; '),
  }
}

export function eachOperationOnce({ areas }: Account): Check {
  const repeated = [...areas].filter(([, each]) => each.repeated > 0)
  return {
    name: 'each operation once',
    status: repeated.length === 0 ? 'pass' : 'unknown',
    reason:
      repeated.length === 0
        ? 'no number was collected twice'
        : repeated.map(([area, each]) => `${each.repeated} of ${area} were collected twice`).join('; '),
  }
}

/** Reports may count from elsewhere, so it is said beside it. */
function sinceLoadMs({ load, originNs }: DrillRecord, ns: string | bigint): number {
  return sinceMs(load?.fromNs ?? originNs, ns)
}

function endedEarly(fault: FaultRecord, record: DrillRecord): string | null {
  const { id, endedNs, endedBy, healBeganNs } = fault
  if (endedNs === null || (healBeganNs !== null && BigInt(healBeganNs) <= BigInt(endedNs))) return null
  const at = (ns: string): string => `${formatMs(sinceLoadMs(record, ns))} into the load`
  const heal = healBeganNs === null ? 'nobody healed it' : `its heal began ${at(healBeganNs)}`
  return `${id} ended ${at(endedNs)} (${endedBy ?? 'by itself'}), ${heal}`
}

const nothingFromOutside = 'nothing from outside'

/** Made by the running drill: whether what others do to its world could be seen. What they did is told of the record. */
export function watchedForOutside(blindMs: number): Check {
  const name = nothingFromOutside
  if (blindMs > longestBlindMs)
    return { name, status: 'unknown', reason: `nobody could look at the world for ${formatMs(blindMs)}` }
  return { name, status: 'pass', reason: 'nobody else did anything to the world' }
}

/** `from 12.30 s to 20.10 s into the load`. */
export function spanIntoLoad({ firstNs, healedNs, momentary }: FaultRecord, loadFromNs: bigint): string {
  const at = (ns: string): string => formatMs(sinceMs(loadFromNs, ns))
  if (momentary) return `${at(firstNs)} into the load`
  return `from ${at(firstNs)} ${healedNs === null ? 'on' : `to ${at(healedNs)} into the load`}`
}

/** `docker-pause of app.a from 12.30 s to 20.10 s into the load (docker-pause.1)`. */
export function outsideWords({ load, originNs }: DrillRecord, fault: FaultRecord): string {
  const { kind, target, id } = fault
  return `${kind} of ${target} ${spanIntoLoad(fault, load?.fromNs ?? originNs)} (${id})`
}

/** What a world lacks of a fresh one, in words. */
export interface Lacking {
  /** Containers that do not run: `app.a`. */
  readonly dead: readonly string[]
  /** Of roles and services. */
  readonly state: readonly string[]
  /** More than a fresh world has: faults, link changes. */
  readonly left: readonly string[]
}

/** The parts that measure. */
const isHarness = (container: string): boolean => container === 'wan' || container.startsWith('client.')

/** No death of a container brings that about. */
const isOwnFailure = (words: string): boolean => words.includes('should not')

/**
 * Made by the running drill. A part of the harness that does not run, what somebody else has killed (as a restart of Docker kills all),
 * and what can't be without that, is not the service's failure.
 */
export function equalsFresh({ dead, state, left }: Lacking, faults: readonly FaultRecord[]): Check {
  const name = 'the world equals a fresh one'
  const missing = [...dead.map((each) => `container ${each} does not run`), ...state, ...left]
  if (missing.length === 0)
    return {
      name,
      status: 'pass',
      reason: 'roles as designed, every container runs, every replica streams, no fault left',
    }
  const struck = faults
    .filter(({ outside, healedNs }) => outside && healedNs === null)
    .flatMap(({ target }) => servicesNamed(target).map((each) => each.name))
  const isStateExplained = dead.some((each) => struck.includes(each)) && !state.some(isOwnFailure)
  const isExplained =
    left.length === 0 &&
    (state.length === 0 || isStateExplained) &&
    dead.every((each) => isHarness(each) || struck.includes(each))
  return { name, status: isExplained ? 'unknown' : 'fail', reason: missing.join('; ') }
}

/** A drill in which somebody else broke something is not the drill that the runbook says. */
function nothingDoneFromOutside(record: DrillRecord, recorded: Check): Check {
  const found = record.faults.filter(({ outside }) => outside)
  if (found.length === 0) return recorded
  const told = found.map((each) => outsideWords(record, each)).join('; ')
  return { name: nothingFromOutside, status: 'unknown', reason: `not by this drill: ${told}` }
}

/** Checks of the running drill, where its record says otherwise. */
export function recordedChecks(record: DrillRecord): readonly Check[] {
  const read = storesRead(record)
  return record.checks.map((each) =>
    each.name === read?.name ? read : each.name === nothingFromOutside ? nothingDoneFromOutside(record, each) : each,
  )
}

/** A fault that the runbook lets run out, by `for` and without a heal, ends as it should. */
export function faultsInForce(record: DrillRecord, healed: ReadonlySet<string>): Check {
  const own = record.faults.filter(({ outside }) => !outside)
  const lasting = own.filter(({ momentary }) => !momentary)
  const early = lasting.flatMap((fault) => {
    const isPlanned = !healed.has(fault.id) && fault.endedBy?.startsWith('its time was over') === true
    return isPlanned || isUnproven(fault) ? [] : (endedEarly(fault, record) ?? [])
  })
  const blind = lasting.filter(({ blindMs }) => blindMs > longestBlindMs)
  const unproven = own.filter(isUnproven)
  const unended = own.filter(
    ({ id, endedNs, healBeganNs }) => healed.has(id) && endedNs === null && healBeganNs === null,
  )
  const name = 'fault in force until its heal'
  if (early.length > 0) return { name, status: 'fail', reason: early.join('; ') }
  if (unproven.length > 0)
    return { name, status: 'unknown', reason: unproven.map(({ id, endedBy }) => `${id}: ${endedBy}`).join('; ') }
  if (unended.length > 0)
    return { name, status: 'unknown', reason: `no heal is recorded of ${unended.map(({ id }) => id).join(', ')}` }
  if (blind.length > 0)
    return {
      name,
      status: 'unknown',
      reason: blind.map(({ id, blindMs }) => `nobody could look at ${id} for ${formatMs(blindMs)}`).join('; '),
    }
  return {
    name,
    status: 'pass',
    reason: lasting.length === 0 ? 'no fault lasts' : lasting.map(({ id }) => id).join(', '),
  }
}

/** What every drill that was not interrupted has looked at, or seen by the end of its load. */
const afterwards = [nothingFromOutside, 'every store was read', 'the world equals a fresh one'] as const

/** Checks that the record should have, and has not. */
export function unrecorded({ interruption, checks }: DrillRecord): readonly Check[] {
  if (interruption !== null) return []
  return afterwards
    .filter((name) => checks.every((each) => each.name !== name))
    .map((name) => ({ name, status: 'unknown', reason: 'the record does not have it' }))
}

/** By the final reads themselves, whatever the drill took to be every region. */
function storesRead(record: DrillRecord): Check | null {
  const { finalReads, interruption, checks } = record
  const recorded = checks.find(({ name }) => name === 'every store was read')
  const unread = [
    finalReads.postgres === null ? 'Postgres of the primary was not read' : null,
    ...derivedStores.map((store) => unreadWords(record, store)),
  ].filter((each) => each !== null)
  if (recorded === undefined || recorded.status !== 'pass' || unread.length === 0) return recorded ?? null
  return { ...recorded, status: interruption === null ? 'fail' : 'unknown', reason: unread.join('; ') }
}

/** The failure that an incident causes; excused if CPU starvation explains the outage in `span`. */
function withExcuse(scene: Scene, { id }: Cause, words: string, span: Span): Failure {
  const excuse = isOutageOfStarvation(scene, span) ? scene.starvation.excuse(span, 0) : null
  return { reason: `${id}: ${words}${excuse === null ? '' : `, ${excuse}`}`, isExcused: excuse !== null }
}

/** @param allowed by the objective `unexplained-incidents` */
export function noUnexplainedOutage(
  record: DrillRecord,
  scene: Scene,
  incidents: readonly IncidentMeasured[],
  allowed: number,
): Check {
  const all = incidents.filter(({ cause }) => cause.kind === 'unexplained')
  const name = 'no unexplained outage'
  const told = all.map(({ cause, restored, untilMs }) => {
    const words = `${cause.title} ${formatMs(sinceLoadMs(record, cause.t0Ns))} into the load, restored ${formatTiming(restored)}`
    // What kept service away after the next fault or order says nothing of why it broke down.
    return withExcuse(scene, cause, words, {
      fromMs: cause.t0Ms,
      toMs: Math.min(cause.t0Ms + restored.highMs, untilMs),
    })
  })
  const ofService = all.filter(({ restored }, index) => restored.unknown === null && told[index]?.isExcused === false)
  const status = ofService.length > allowed ? 'fail' : all.length > allowed ? 'unknown' : 'pass'
  const reason = told.map((each) => each.reason).join('; ')
  return { name, status, reason: reason || 'every outage began with a fault, an order or a heal' }
}

/** What is noise each time may be none taken together. */
export function steadyOtherwise(noisy: readonly Noise[], { p99Ms }: Thresholds): Check {
  const told = noisy.map(
    ({ area, isOfMachine, all, failed, slow }) =>
      `${area}: ${failed} of ${all} operations failed and ${slow} took longer than ${formatMs(p99Ms)}${isOfMachine ? ', but CPU starvation can explain the excess' : ''}`,
  )
  return {
    name: 'steady outside of outages',
    status: told.length === 0 ? 'pass' : noisy.every(({ isOfMachine }) => isOfMachine) ? 'unknown' : 'fail',
    reason: told.join('; ') || 'the hypothesis was met, but for what chance makes',
  }
}

/**
 * An outage that goes on when the load ends is the worst of all, whatever the runbook has objectives for; only one whose last hold
 * expects that writes are refused asks for it. A drill that was broken off, or ended by an abort condition, did not get so far.
 */
export function serviceIsBack(
  record: DrillRecord,
  scene: Scene,
  incidents: readonly IncidentMeasured[],
): readonly Check[] {
  const { runbook, interruption } = record
  const lastHold = methodLeaves(runbook).findLast(({ step }) => step.hold !== undefined)
  if (interruption !== null || lastHold?.step.expect?.acked !== undefined) return []
  const told = incidents.flatMap(({ cause, areas: measured, firstWrite }) => {
    if (cause.kind === 'outside') return []
    const overdue = { fromMs: cause.t0Ms + (runbook.objectives.rto ?? 0), toMs: scene.load.toMs }
    const out = [...measured].filter(([, each]) => each.restored.stillOutMs !== null)
    const worst = worstOf(out.map(([, each]) => each.restored))
    if (worst !== null && out.some(([area]) => endsInOutage(scene, area)))
      return [withExcuse(scene, cause, formatTiming(worst), overdue)]
    const withoutMs = firstWrite.stillOutMs ?? 0
    const failure = withExcuse(scene, cause, `no write was acked again for ${formatMs(withoutMs)}`, overdue)
    // So short a time may be the end of an outage, or the beginning of a long one.
    return withoutMs === 0 ? [] : [{ ...failure, isExcused: failure.isExcused || withoutMs <= windowMs }]
  })
  return [checkOf('service is back in the end', told, { passed: 'no outage went on when the load ended' })]
}

function agreementOf(layout: Layout, { store, differing, unread, regions: compared }: StoreAgreement): Check['status'] {
  if (differing > 0 && unread === null) return 'fail'
  return unread !== null || compared.length < regionsWith(layout, store).length ? 'unknown' : 'pass'
}

const writeId = /\border ([\w-]+)/

/**
 * Row by row, whatever clients were told. None where nothing was compared since the drill was interrupted.
 * @param gone orders that Postgres lost, or threw away in a rewind: with `commit: async` their events and projections may be there
 * all the same, in any region
 */
export function storesAgree(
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
  const told = agreement.map((each) => {
    const { store, regions: compared, rows, differing, differences, unread } = each
    if (unread !== null) return `${store}: not compared: ${unread}`
    const head = `${store} of ${compared.join(', ')}: ${rows} ${stores[store].compared}`
    if (differing === 0) return `${head} agree`
    if (isExplained(each)) return `${head}, ${differing} of orders that Postgres lost`
    return `${head}, ${differing} differ: ${differences.slice(0, 3).join('; ')}`
  })
  const reason = [...told, ...absent.map((store) => `${store}: not compared`)].join('; ')
  return [{ name, status, reason }]
}

/** Why the number of false failovers is not known; null: it is. */
export function unheardWords({ unheard }: DrillRecord, found: Journal['falseFailovers']): string | null {
  if (found !== null && found > 0) return null
  return unheard.length === 0 ? null : `events were not read to their end: ${unheard.join('; ')}`
}
