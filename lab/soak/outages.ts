// From the incidents of a journal to the times in which clients were without service. Pure.
import { sinceMs } from '#measure/history.ts'
import { coveredMs, type Span } from '#measure/span.ts'
import type { Journal } from '#protocol/journal.ts'
import { reasonOf } from '#report/figures.ts'
import { many } from '#report/words.ts'

/** One failure as clients saw it, in ms since the load began: incidents that overlap are one. */
export interface Outage extends Span {
  readonly incidents: readonly string[]
  /** It was still going on when the load ended, which is its `toMs` then. */
  readonly open: boolean
}

export interface Outages {
  /** In order of time. */
  readonly outages: readonly Outage[]
  /** How long service surely was out. */
  readonly leastDownMs: number
  /** How far the sum of the outages may be from the truth either way, as the load is not continuous. */
  readonly resolutionMs: number
  /** Why there may have been more outages, or longer ones. */
  readonly doubts: readonly string[]
}

/** @param load the journal's `loadNs.from`, and how long it lasted */
export function outagesOf(journal: Journal, load: { readonly fromNs: bigint; readonly lastedMs: number }): Outages {
  const seen = journal.incidents
    .flatMap(({ id, t0, restoredMs, stillOutMs, resolutionMs }) => {
      const open = stillOutMs !== null
      const lastedMs = stillOutMs ?? restoredMs ?? 0
      const fromMs = sinceMs(load.fromNs, t0.ns)
      const toMs = Math.min(fromMs + lastedMs, load.lastedMs)
      return open || lastedMs > 0 ? [{ id, fromMs: Math.max(0, fromMs), toMs, open, resolutionMs }] : []
    })
    .toSorted((left, right) => left.fromMs - right.fromMs)
  return {
    outages: merged(
      seen.map(({ id, fromMs, toMs, open }) => ({ fromMs, toMs: open ? load.lastedMs : toMs, incidents: [id], open })),
    ),
    leastDownMs: coveredMs(seen, { fromMs: 0, toMs: load.lastedMs }),
    resolutionMs: seen.reduce((sum, each) => sum + (each.resolutionMs ?? 0), 0),
    doubts: doubtsOf(journal),
  }
}

/** @param outages in order of their beginnings */
function merged(outages: readonly Outage[]): readonly Outage[] {
  const apart: Outage[] = []
  for (const next of outages) {
    const last = apart.at(-1)
    if (last === undefined || last.toMs < next.fromMs) apart.push(next)
    else
      apart[apart.length - 1] = {
        fromMs: last.fromMs,
        toMs: Math.max(last.toMs, next.toMs),
        incidents: [...last.incidents, ...next.incidents],
        open: last.open || next.open,
      }
  }
  return apart
}

function doubtsOf(journal: Journal): readonly string[] {
  const unmeasured = journal.incidents.flatMap(({ id, restoredMs, stillOutMs }, index) => {
    if (restoredMs !== null || stillOutMs !== null) return []
    const why = reasonOf(journal, `incidents[${index}].restoredMs`) ?? 'the journal gives no reason'
    return [`when service was back after ${id} is unknown (${why})`]
  })
  // An outage that no fault began is found by its operations alone.
  const unseen = Object.entries(journal.collection)
    .filter(([, { missing }]) => missing > 0)
    .map(([area, { missing }]) => `an outage may hide in ${many(missing, 'missing operation')} of ${area}`)
  return [...unmeasured, ...unseen]
}
