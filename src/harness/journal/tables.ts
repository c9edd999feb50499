// The tables that the core adds to a journal.
import { formatConvergence, formatTally } from '#harness/measure/format.ts'
import type { History } from '#harness/measure/history/history.ts'
import type { ResultTable } from '#schema/consistency.ts'

export function queueTables({ queue }: History): readonly ResultTable[] {
  if (queue === undefined) return []
  const rows = [
    ['delivered', queue.delivered],
    ...Object.entries(queue.counts).map(([kind, tally]) => [kind, tally.reason ? formatTally(tally) : tally.count]),
    ['median delivery delay', formatConvergence(queue.medianDelay)],
    ['longest delivery delay', formatConvergence(queue.maxDelay)],
    ['time to drain', formatConvergence(queue.drainTime)],
  ]
  const note = 'final-reads.json lists every delivery. A repeated message is also reordered if it follows a later one.'
  return [{ title: 'Queue', note, isInSummary: true, columns: ['metric', 'measured'], rows }]
}
