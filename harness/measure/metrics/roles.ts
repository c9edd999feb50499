// The roles that the members of a stack without epochs claimed. A claim does not prove that a member could commit.
import { isDeepStrictEqual } from 'node:util'
import type { Journal } from '#protocol/journal.ts'
import { siteEntries } from '#protocol/layout.ts'
import { formatMs } from '#protocol/values.ts'
import { sinceMs } from '#protocol/nanoseconds.ts'
import type { History } from '../history/history.ts'
import type { DrillRecord } from '../record.ts'

const promotedEvents = ({ events }: DrillRecord) => events.filter(({ kind }) => kind === 'promoted')

export function promotionTimes(record: DrillRecord): readonly number[] {
  return promotedEvents(record).map(({ atNs }) => sinceMs(record.originNs, atNs))
}

export function promotionsOf({ record, stack }: History): Journal['promotions'] {
  if (stack.hasEpochs || !stack.hasPrimary) return []
  return promotedEvents(record).map(({ atNs, detail = {} }) => ({
    atNs,
    service: String(detail['service']),
    region: String(detail['region']),
  }))
}

/** Returns a sentence for each run of samples in which several regions claimed the primary role. */
export function describeRivalPrimaries({ record, stack, load }: History): readonly string[] {
  if (stack.hasEpochs || !stack.hasPrimary) return []
  const at = (ns: string): string => formatMs(sinceMs(record.originNs, ns) - load.fromMs)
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
    if (regions.length > 1)
      messages.push(
        `Members in ${regions.join(' and ')} each claimed to be primary from ${since} to ${at(atNs)} into the load.`,
      )
    since = null
  }
  return messages
}
