// The roles that the members of a stack claimed. A claim does not prove that a member could commit.
import { isDeepStrictEqual } from 'node:util'
import type { RoleChange } from '#schema/journal/diagnosis.ts'
import { formatMs } from '#schema/values.ts'
import { isWithin, sinceMs, sortByTime, type Span } from '#schema/nanoseconds.ts'
import { memoize } from '#util/memoize.ts'
import { policy } from '../../policy.ts'
import { firstFaultOf } from '../format.ts'
import type { History } from '../history/history.ts'
import type { DrillRecord } from '../record.ts'
import { findFrom, findLastBefore, firstAfter } from '../sorted.ts'

/** A `resumed` member has the role that it had before it became unreachable. */
const roleByEvent = new Map([
  ['promoted', 'primary'],
  ['demoted', 'standby'],
  ['member-down', 'unreachable'],
  ['member-up', 'resumed'],
])

export function promotionTimes({ events, originNs }: DrillRecord): readonly number[] {
  return events.filter(({ kind }) => kind === 'promoted').map(({ atNs }) => sinceMs(originNs, atNs))
}

/**
 * Lists each member's changes of role. Merges the periodic samples, which exist for every kind of role probe, with the
 * events from the load clients' probes, whose times are more precise.
 */
export const roleChangesOf = memoize(({ events, samples, stack }: DrillRecord): readonly RoleChange[] => {
  if (!stack.hasPrimary) return []
  const reported = events.flatMap(({ atNs, source, kind, detail = {} }) => {
    const role = roleByEvent.get(kind)
    if (source !== 'client' || role === undefined) return []
    return { atNs, service: String(detail['service']), region: String(detail['region']), role }
  })
  const eventsByService = Map.groupBy(sortByTime(reported), ({ service }) => service)
  const isNearEvent = ({ atNs, service }: RoleChange): boolean => {
    const own = eventsByService.get(service) ?? []
    const offsetMs = (event: RoleChange): number => sinceMs(BigInt(atNs), event.atNs)
    const nearest = own[firstAfter(own, -policy.roleSampleErrorMs, offsetMs)]
    return nearest !== undefined && offsetMs(nearest) < policy.roleSampleErrorMs
  }
  const sampled = samples.flatMap(({ atNs, members = [] }, index) =>
    members
      .map(({ service, region, role }) => ({ atNs, service, region, role: role === 'down' ? 'unreachable' : role }))
      .filter((observed) => index === 0 || !isNearEvent(observed)),
  )
  const changes: RoleChange[] = []
  const current = new Map<string, string>()
  const lastClaimed = new Map<string, string>()
  for (const observed of sortByTime([...sampled, ...reported])) {
    const { service } = observed
    const role = observed.role === 'resumed' ? (lastClaimed.get(service) ?? 'standby') : observed.role
    if (role !== current.get(service)) changes.push({ ...observed, role })
    current.set(service, role)
    if (role !== 'unreachable') lastClaimed.set(service, role)
  }
  return changes
})

/** A period in which a member claimed to be primary. */
export interface Term extends Span {
  readonly service: string
  readonly region: string
  /** The member was also primary before it became unreachable. */
  readonly isResumed: boolean
}

export function termsOf(roles: readonly RoleChange[], zeroNs: bigint): readonly Term[] {
  return roles.flatMap(({ atNs, service, region, role }, index) => {
    if (role !== 'primary') return []
    const next = findFrom(roles, index + 1, (change) => change.service === service)
    const last = findLastBefore(roles, index, (change) => change.service === service && change.role !== 'unreachable')
    const toMs = next === undefined ? Infinity : sinceMs(zeroNs, next.atNs)
    return { service, region, fromMs: sinceMs(zeroNs, atNs), toMs, isResumed: last?.role === 'primary' }
  })
}

export function termsAt(terms: readonly Term[], atMs: number): readonly Term[] {
  return terms.filter((term) => isWithin(atMs, term))
}

export function formatOverlap({ fromMs, toMs }: Span): string {
  return Number.isFinite(toMs) ? `for ${formatMs(toMs - fromMs)}` : 'until the end'
}

/** The runs of samples in which several members claimed the primary role. */
export function rivalPeriods({
  record,
  stack,
}: History): readonly (Span & { readonly primaries: readonly string[] })[] {
  if (stack.hasEpochs || !stack.hasPrimary) return []
  const claims = record.samples.map(({ members = [] }) =>
    members.flatMap(({ service, role }) => (role === 'primary' ? service : [])).toSorted(),
  )
  const periods = []
  let fromMs: number | null = null
  for (const [index, { atNs }] of record.samples.entries()) {
    const primaries = claims[index] ?? []
    const toMs = sinceMs(record.originNs, atNs)
    fromMs ??= toMs
    if (isDeepStrictEqual(primaries, claims[index + 1])) continue
    if (primaries.length > 1) periods.push({ primaries, fromMs, toMs })
    fromMs = null
  }
  return periods
}

/** Returns a sentence for each of the `rivalPeriods`, with the more precise times of the members' terms. */
export function describeRivalPrimaries(history: History): readonly string[] {
  const { record, load } = history
  const fault = firstFaultOf(record)
  const zeroMs = fault === undefined ? load.fromMs : sinceMs(record.originNs, fault.firstNs)
  const origin = fault === undefined ? 'into the load' : `after ${fault.name}`
  const terms = termsOf(roleChangesOf(record), record.originNs)
  const sentences = rivalPeriods(history).map(({ primaries, ...sampled }) => {
    const own = termsAt(terms, (sampled.fromMs + sampled.toMs) / 2).filter(({ service }) => primaries.includes(service))
    const overlap = {
      fromMs: Math.max(...own.map(({ fromMs }) => fromMs)),
      toMs: Math.min(...own.map(({ toMs }) => toMs)),
    }
    // A sample can race with the event that ends a term.
    const period = own.length === primaries.length ? overlap : sampled
    const length = period.fromMs === period.toMs ? 'in one sample' : formatOverlap(period)
    return `${primaries.join(' and ')} each claimed to be primary ${length}, from ${formatMs(period.fromMs - zeroMs)} ${origin}.`
  })
  return [...new Set(sentences)]
}
