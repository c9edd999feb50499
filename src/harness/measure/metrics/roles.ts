// The roles that the members of a stack claimed. A claim does not prove that a member could commit.
import { isDeepStrictEqual } from 'node:util'
import type { RoleChange } from '#schema/diagnosis.ts'
import { formatMs } from '#schema/values.ts'
import { sinceMs, sortByTime, type Span } from '#schema/nanoseconds.ts'
import type { History } from '../history/history.ts'
import type { DrillRecord } from '../record.ts'

/** A `resumed` member has the role that it had before it became unreachable. */
const roleByEvent = new Map([
  ['promoted', 'primary'],
  ['demoted', 'standby'],
  ['member-down', 'unreachable'],
  ['member-up', 'resumed'],
])
/** A sample's probes run up to this long before or after its timestamp, so its order with a closer event is unknown. */
const sampleErrorMs = 1000

export function promotionTimes({ events, originNs }: DrillRecord): readonly number[] {
  return events.filter(({ kind }) => kind === 'promoted').map(({ atNs }) => sinceMs(originNs, atNs))
}

/** Merges the samples, which every kind of probe has, with the more precise events of the load clients' probes. */
export function roleChangesOf({ events, samples, stack }: DrillRecord): readonly RoleChange[] {
  if (!stack.hasPrimary) return []
  const reported = events.flatMap(({ atNs, source, kind, detail = {} }) => {
    const role = roleByEvent.get(kind)
    if (source !== 'client' || role === undefined) return []
    return { atNs, service: String(detail['service']), region: String(detail['region']), role }
  })
  const isNearEvent = ({ atNs, service }: RoleChange): boolean =>
    reported.some((event) => event.service === service && Math.abs(sinceMs(BigInt(atNs), event.atNs)) < sampleErrorMs)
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

/** Returns a sentence for each of the `rivalPeriods`. */
export function describeRivalPrimaries(history: History): readonly string[] {
  const { record, load } = history
  const fault = record.faults.find(({ background, outside }) => !background && !outside)
  const zeroMs = fault === undefined ? load.fromMs : sinceMs(record.originNs, fault.firstNs)
  const origin = fault === undefined ? 'into the load' : `after fault ${fault.id}`
  return rivalPeriods(history).map(({ primaries, fromMs, toMs }) => {
    const from = formatMs(fromMs - zeroMs)
    const period = fromMs === toMs ? `in one sample, ${from}` : `from ${from} to ${formatMs(toMs - zeroMs)}`
    return `${primaries.join(' and ')} each claimed to be primary ${period} ${origin}.`
  })
}
