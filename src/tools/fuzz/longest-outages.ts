// Ranks the outages of generated drills, which have no RTO objective to draw attention to a slow recovery.
import { dataSetJournals, type Journal } from '#schema/journal.ts'
import { formatMs } from '#schema/values.ts'
import { alignColumns } from '#util/text-table.ts'

const maxListed = 5

export interface RankedOutage {
  readonly lastedMs: number
  /** Set if service had not returned when the incident ended. */
  readonly open: boolean
  readonly cause: string
}

/** Omits incidents whose outage is unknown. @param drills each with a prefix for its causes, such as `run 3, ` */
export function longestOutages(drills: readonly (readonly [string, Journal])[]): readonly RankedOutage[] {
  const outages = drills.flatMap(([prefix, journal]) =>
    dataSetJournals(journal).flatMap(({ incidents, dataSet }) =>
      incidents.map(({ id, title, restoredMs, ongoingOutageMs }) => ({
        lastedMs: ongoingOutageMs ?? restoredMs ?? 0,
        open: ongoingOutageMs !== null,
        cause: `${prefix}${id}${journal.dataSets === undefined ? '' : ` in ${dataSet}`}: ${title}`,
      })),
    ),
  )
  return outages
    .filter(({ lastedMs }) => lastedMs > 0)
    .toSorted((left, right) => right.lastedMs - left.lastedMs)
    .slice(0, maxListed)
}

export function formatLongestOutages(outages: readonly RankedOutage[]): readonly string[] {
  if (outages.length === 0) return []
  const rows = outages.map(({ lastedMs, open, cause }) => [`  ${open ? 'at least ' : ''}${formatMs(lastedMs)}`, cause])
  return ['longest measured outages:', ...alignColumns(rows), '']
}
