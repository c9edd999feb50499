// Attributes the logouts of the load clients to faults, and tells them from logins that expire on their own.
import type { FaultRecord } from '#schema/journal/journal.ts'
import { sinceMs, type Span, spanSince, touches } from '#schema/nanoseconds.ts'
import type { RecordedLogout } from '#schema/record/logins.ts'
import { policy } from '../policy.ts'
import { faultSpans, returnNsOf } from './history/fault-spans.ts'
import { commandKind, restoreSteps } from './incidents/causes.ts'
import type { DrillRecord } from './record.ts'

/** A period in which a fault, a command or an outage can have ended a login. */
export interface Disturbance extends Span {
  /** Completes "after …". */
  readonly name: string
  readonly fault?: FaultRecord
}

/** The logouts that the same disturbances can explain. */
export interface LogoutGroup {
  readonly causes: readonly Disturbance[]
  readonly logouts: readonly RecordedLogout[]
}

/**
 * Whether a login of some age would also have ended without a fault.
 * - `expired`: a login ended on its own at that age, or earlier.
 * - `lasting`: a login outlived that age, and every schedule of up to `policy.minControlAgeMs`.
 * - `outlived`: a login outlived that age, and was not tested for longer.
 * - `varying`: a login outlived that age, but logins also end on their own.
 */
export type Lifetime = 'expired' | 'lasting' | 'outlived' | 'varying' | 'untested'

/** The service that a failover or a crash has affected; undefined for any other fault. */
export function dependencyOf({ mode, crash, store, targets, links }: FaultRecord): string | undefined {
  if ((mode ?? crash) === undefined) return undefined
  return store?.service ?? (links?.[0]?.callees ?? targets)[0]?.service
}

function nameOf(fault: FaultRecord): string {
  const dependency = dependencyOf(fault)
  if (dependency === undefined) return `the fault "${fault.id}"`
  return `the ${fault.crash === undefined ? 'failover' : 'crash'} of ${dependency}`
}

function disturbancesOf(record: DrillRecord): readonly Disturbance[] {
  const ofFaults = faultSpans(record).map(({ fault, fromMs, toMs }) => {
    const returnNs = returnNsOf(fault)
    return { name: nameOf(fault), fault, fromMs, toMs: returnNs === null ? toMs : sinceMs(record.originNs, returnNs) }
  })
  const ofSteps = record.steps
    .filter((step) => commandKind(step) !== null)
    .map((step) => ({
      name: step.action === null ? `the step "${step.title}"` : `the ${step.action}`,
      ...spanSince(record.originNs, step),
    }))
  return [...ofFaults, ...ofSteps]
}

/** The period in which the login may have ended. */
export const spanOf = ({ atMs, ageMs, acceptedAgeMs }: RecordedLogout): Span => ({
  fromMs: atMs - ageMs + acceptedAgeMs,
  toMs: atMs,
})

const causesOf = (logout: RecordedLogout, disturbances: readonly Disturbance[]): readonly Disturbance[] =>
  disturbances.filter(({ fromMs, toMs }) => touches(spanOf(logout), { fromMs, toMs: toMs + policy.logoutLagMs }))

/** The age by which the login had certainly ended. Only a demand proves that at once. */
export function endedAgeMs({ sign, ageMs, retry }: RecordedLogout): number {
  return sign === 'demand' || sign === 'page' ? ageMs : (retry?.ageMs ?? ageMs)
}

/** The age that a login must reach to rule out that this one has expired. */
export function lastingAgeMs({ ageMs, retry }: RecordedLogout): number {
  return Math.max(policy.minControlAgeMs, retry?.ageMs ?? ageMs)
}

export class Logouts {
  readonly groups: readonly LogoutGroup[]
  /** The times at which the app asked for a login, although nothing had disturbed it. */
  readonly spontaneous: readonly RecordedLogout[]
  /** The latest use of each area's login from before a move. */
  readonly ofPages: readonly RecordedLogout[]
  readonly #record: DrillRecord
  readonly #firstDisturbanceMs: number

  /** @param outages those that no fault or command announces, as in a watch */
  constructor(record: DrillRecord, outages: readonly Disturbance[] = []) {
    const { originNs, load, evidence } = record
    const all = evidence.logins?.logouts ?? []
    const disturbances = [...disturbancesOf(record), ...outages]
    const ofLoad = all.filter(({ sign }) => sign !== 'page')
    const byCauses = Map.groupBy(ofLoad, (logout) =>
      causesOf(logout, disturbances)
        .map((cause) => disturbances.indexOf(cause))
        .join(),
    )
    // Before the load, a restart of the apps or a crawled link may have ended a login.
    const loadMs = load === null ? Infinity : sinceMs(originNs, load.fromNs)
    this.#record = record
    this.#firstDisturbanceMs = Math.min(...disturbances.map(({ fromMs }) => fromMs))
    this.spontaneous = (byCauses.get('') ?? []).filter(
      (logout) => logout.sign === 'demand' && spanOf(logout).fromMs >= loadMs,
    )
    byCauses.delete('')
    this.groups = [...byCauses.values()].map((logouts) => ({ causes: causesOf(logouts[0]!, disturbances), logouts }))
    const pages = all.filter(({ sign }) => sign === 'page')
    this.ofPages = [...new Map(pages.map((logout) => [logout.area, logout])).values()]
  }

  /** The dependencies whose failover or crash must not log users out, if nothing else can explain this group. */
  blamedDependencies({ causes }: LogoutGroup): readonly string[] {
    const { runbook, steps } = this.#record
    const isMove = steps.some(({ action }) => action !== null) || restoreSteps(this.#record).length > 0
    const { parts = [], tables = [] } = runbook.topology.accept ?? {}
    const planned = causes.filter(({ fault }) => !fault?.outside)
    const services = planned.map(({ fault }) => {
      const service = fault && dependencyOf(fault)
      if (isMove || service === undefined || fault!.store?.isOptional || parts.includes(service)) return undefined
      // The sessions may be in an unlogged table whose loss is accepted.
      return fault!.emptiedTables?.length && tables.length > 0 ? undefined : service
    })
    return services.every((service) => service !== undefined) ? [...new Set(services)] : []
  }

  /** Whether a logout in this group fails the drill. */
  isForbidden(group: LogoutGroup): boolean {
    const { objectives, topology } = this.#record.runbook
    const isListed = ({ fault }: Disturbance): boolean =>
      topology.accept?.logouts?.some((service) => service === (fault && dependencyOf(fault))) === true
    if (group.causes.some(isListed)) return false
    return objectives.sessions !== undefined || this.blamedDependencies(group).length > 0
  }

  /** Whether the app ended logins of a similar age before anything had disturbed it. */
  isNormal(logout: RecordedLogout): boolean {
    return this.#endedSooner(logout).some(({ atMs }) => atMs < this.#firstDisturbanceMs)
  }

  lifetimeOf(logout: RecordedLogout): Lifetime {
    if (this.isNormal(logout)) return 'expired'
    const control = this.#record.evidence.logins?.control ?? []
    const validMs = Math.max(0, ...control.filter(({ state }) => state === 'valid').map(({ ageMs }) => ageMs))
    const hasExpired = control.some(({ state }) => state === 'ended')
    // A late logout is weaker evidence than the control, because the fault may still be its cause.
    if (validMs < endedAgeMs(logout)) return hasExpired || this.#endedSooner(logout).length > 0 ? 'expired' : 'untested'
    if (hasExpired || this.spontaneous.length > 0) return 'varying'
    return validMs >= lastingAgeMs(logout) ? 'lasting' : 'outlived'
  }

  #endedSooner(logout: RecordedLogout): readonly RecordedLogout[] {
    return this.spontaneous.filter(({ acceptedAgeMs }) => acceptedAgeMs * policy.minLifetimeRatio <= endedAgeMs(logout))
  }
}

/** Whether the login from before a move has expired on its own, so that the pages which needed a new one prove nothing. */
export function hasOldLoginExpired(record: DrillRecord): boolean {
  const logouts = new Logouts(record)
  return logouts.ofPages.some((logout) => logouts.lifetimeOf(logout) === 'expired')
}
