// The tables that the core adds to a journal.
import { formatConvergence, formatTally } from '#harness/measure/format.ts'
import type { History } from '#harness/measure/history/history.ts'
import type { ResultTable } from '#schema/consistency.ts'
import { objectiveStatusLabels, type RuleResult } from '#schema/rules.ts'
import type { Runbook } from '#schema/runbook.ts'
import { emulatedFailovers } from '#schema/runbook-steps.ts'

/** A row for each emulated failover of the runbook; no table if it has none. */
export function failoverTables(runbook: Runbook, { parts = [] }: RuleResult): readonly ResultTable[] {
  const rows = emulatedFailovers(runbook).map(({ fault, skipped }) => {
    const mode = String(fault!['mode'])
    const part = parts.find(({ subject }) => subject === fault!.id)
    if (part === undefined) return [mode, 'not tested', skipped ?? 'the drill ended early']
    return [mode, objectiveStatusLabels[part.status], part.reason]
  })
  if (rows.length === 0) return []
  const note = 'In each mode, the database is unavailable for a fixed time, and then only new connections work.'
  const columns = ['mode', 'result', 'app down after the database was back']
  return [{ title: 'Emulated failover', note, isInSummary: true, columns, rows }]
}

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
