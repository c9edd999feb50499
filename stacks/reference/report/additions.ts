// The reference stack's additions to report.html.
import type { ReportAdditions, ReportInput } from '#harness/report/report-input.ts'
import { regionsWith } from '#services/shared/reference/hosts.ts'
import { describeRecoveryLevel } from '#services/shared/reference/patterns/patterns.ts'
import { derivedStores, stores } from '#services/shared/reference/stores.ts'
import { describeBackupEvents } from './backup-notices.ts'
import { patternOf, renderCapacityChart } from './capacity-chart.ts'
import { renderOrderLosses } from './losses.ts'
import { describeScaleUps } from './scaling-notices.ts'

const keyEvents = [
  'suspect',
  'epoch-taken',
  'fenced',
  'promote',
  'promoted',
  'steered',
  'refused',
  'switchover',
  'switchover-refused',
  'switchover-aborted',
  'drained',
  'attempt-ended',
  'agent-exported',
  'agent-rebuild',
]

const checked = {
  postgres: 'acknowledged orders',
  ...Object.fromEntries(derivedStores.map((store) => [store, `their ${stores[store].holds}s, in any live region`])),
}

export function reportAdditions(input: ReportInput): ReportAdditions {
  const { journal, events } = input
  const pattern = patternOf(journal)
  const losses = { title: 'Lost, duplicated, divergent', checked, html: renderOrderLosses(journal) }
  return {
    label: `pattern ${pattern}`,
    notices: [...describeScaleUps(events), ...describeBackupEvents(events, journal)],
    sections: [{ id: 'capacity', title: 'Capacity over time', html: renderCapacityChart(input) }],
    ...(journal.consistency === undefined && { losses }),
    topologyNote: describeRecoveryLevel({ ...journal.topology, pattern }),
    replicas: regionsWith(journal.topology, 'postgres'),
    keyEvents,
  }
}
