// The roles that the members of a stack claimed. A claim does not prove that a member could commit.
import { isDeepStrictEqual } from 'node:util'
import type { RoleChange } from '#schema/diagnosis.ts'
import { siteEntries } from '#schema/layout.ts'
import { formatMs } from '#schema/values.ts'
import { sinceMs, sortByTime } from '#schema/nanoseconds.ts'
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

/** Returns a sentence for each run of samples in which several regions claimed the primary role. */
export function describeRivalPrimaries({ record, stack, load }: History): readonly string[] {
  if (stack.hasEpochs || !stack.hasPrimary) return []
  const fault = record.faults.find(({ background, outside }) => !background && !outside)
  const zeroMs = fault === undefined ? load.fromMs : sinceMs(record.originNs, fault.firstNs)
  const origin = fault === undefined ? 'into the load' : `after fault ${fault.id}`
  const at = (ns: string): string => formatMs(sinceMs(record.originNs, ns) - zeroMs)
  const messages: string[] = []
  const claims = record.samples.map(({ nodes }) =>
    siteEntries(nodes)
      .flatMap(([region, { role }]) => (role === 'primary' ? region : []))
      .toSorted(),
  )
  let since: string | null = null
  for (const [index, { atNs }] of record.samples.entries()) {
    const regions = claims[index] ?? []
    since ??= at(atNs)
    if (isDeepStrictEqual(regions, claims[index + 1])) continue
    const period = since === at(atNs) ? `in one sample, ${since}` : `from ${since} to ${at(atNs)}`
    if (regions.length > 1)
      messages.push(`Members in ${regions.join(' and ')} each claimed to be primary ${period} ${origin}.`)
    since = null
  }
  return messages
}
