// Finds the causes of a watch, which injects nothing, in the history itself.
import type { History } from '../history/history.ts'
import type { Span } from '#protocol/nanoseconds.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { observeService } from './area-service.ts'
import { windowMs } from './service.ts'

/** Two outages are separate if service was good for longer than this between them. */
const separationMs = 2 * windowMs

function clusters(timesMs: readonly number[]): readonly Span[] {
  const spans: { fromMs: number; toMs: number }[] = []
  for (const atMs of timesMs.toSorted((left, right) => left - right)) {
    const last = spans.at(-1)
    if (last !== undefined && atMs - last.toMs <= separationMs) last.toMs = atMs
    else spans.push({ fromMs: atMs, toMs: atMs })
  }
  return spans
}

/** An outage spans two or more failed or slow operations. */
export function outageSpans(runbook: Runbook, operations: History['operations']): readonly Span[] {
  const bad = observeService(operations, runbook, false, []).service.bad()
  return clusters(bad.map(({ intendedMs }) => intendedMs)).filter(({ fromMs, toMs }) => toMs > fromMs)
}

/** A loss without an outage is dated by its last ack. */
export function findOutages({ record, operations, lost }: History): readonly (Span & { readonly title: string })[] {
  const outages = outageSpans(record.runbook, operations)
  const losses = clusters((lost ?? []).map(({ doneMs }) => doneMs)).filter((loss) =>
    outages.every(({ fromMs, toMs }) => fromMs > loss.toMs + separationMs || toMs < loss.fromMs - separationMs),
  )
  return [
    ...outages.map((span) => ({ ...span, title: 'operations failed or hung' })),
    ...losses.map(({ toMs }) => ({ fromMs: toMs, toMs, title: 'writes were lost although none failed' })),
  ]
}
