// The roles that the members of a stack without epochs claimed. A claim does not prove that a member could commit.
import { isDeepStrictEqual } from 'node:util'
import type { Journal } from '#protocol/journal.ts'
import { siteEntries } from '#protocol/layout.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import type { History } from '../history/history.ts'
import { sinceMs } from '../history/operations.ts'
import type { DrillRecord } from '../record/record.ts'

const promotedEvents = ({ events }: DrillRecord) => events.filter(({ kind }) => kind === 'promoted')

export function promotionTimes(record: DrillRecord): readonly number[] {
  return promotedEvents(record).map(({ atNs }) => sinceMs(record.originNs, atNs))
}

export function describeRoles({ record, stack, load }: History): Pick<Journal, 'promotions' | 'notes'> {
  if (stack.hasEpochs || !stack.hasPrimary) return { promotions: [], notes: [] }
  const at = (ns: string): string => formatMs(sinceMs(record.originNs, ns) - load.fromMs)
  const promotions = promotedEvents(record).map(({ atNs, detail = {} }) => ({
    atNs,
    service: String(detail['service']),
    region: String(detail['region']),
  }))
  const notes = promotions.map(
    ({ atNs, service, region }) => `${service} in ${region} became primary ${at(atNs)} into the load.`,
  )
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
    if (regions.length > 1)
      notes.push(
        `Members in ${regions.join(' and ')} each claimed to be primary from ${since} to ${at(atNs)} into the load.`,
      )
    since = null
  }
  return { promotions, notes }
}
