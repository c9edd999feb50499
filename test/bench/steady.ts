// Counts false failovers under steady load over degraded links.
import { areasOf } from '#schema/topology/layout.ts'
import { referenceRunbookSchema } from '#test/fixtures/reference-runbook.ts'
import { formatMs } from '#schema/values.ts'
import { formatMetric, formatRequestCounts, groupUnknownMetrics } from '#report/format/format-metrics.ts'
import { runDrill } from '#run/run-drill.ts'
import type { BenchOptions, BenchResult } from './bench.ts'

export async function benchSteady(options: BenchOptions & { readonly durationMs: number }): Promise<BenchResult> {
  const { topology } = options.world
  const parsed = referenceRunbookSchema.parse({
    title: 'Steady load with 10 % jitter and 1 % loss on every link',
    load: { rate: '100/s', from: areasOf(options.world.topology) },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 1s' },
    method: [
      { hold: '6s' },
      {
        fault: {
          id: 'poor',
          kind: 'link-degrade',
          target: 'all',
          jitter: 0.1,
          loss: 0.01,
          background: true,
          for: '1h',
        },
      },
      { hold: `${options.durationMs}ms` },
      { heal: 'poor' },
    ],
  })
  const loaded = { name: 'bench-steady', file: 'bench-steady', runbook: { ...parsed, topology } }
  const { journal, folder } = await runDrill({ ...options, loaded, seed: 1, approve: () => Promise.resolve(false) })
  const hours = options.durationMs / 3_600_000
  const json = {
    durationMs: options.durationMs,
    falseFailovers: journal.falseFailovers,
    falseFailoversPerHour: journal.falseFailovers === null ? null : journal.falseFailovers / hours,
    requests: journal.requests,
    longestGapMs: journal.outage.longestMs,
    splitBrain: journal.splitBrain,
    lost: journal.rpo['postgres']?.lostCount ?? null,
    unknown: journal.unknown,
    interruption: journal.interruption,
    folder,
  }
  const screen = [
    `${formatMs(options.durationMs)} of 100 operations/s, 10 % jitter and 1 % loss on every link`,
    ...(journal.interruption === null ? [] : [`ended early: ${journal.interruption}`]),
    `false failovers  ${formatMetric(journal, 'falseFailovers', journal.falseFailovers).text}`,
    `requests         ${formatRequestCounts(journal).text}`,
    `longest gap      ${formatMetric(journal, 'outage.longestMs', journal.outage.longestMs, formatMs).text}`,
    ...groupUnknownMetrics(journal).map(({ reason, metrics }) => `unknown          ${metrics.join(', ')}: ${reason}`),
    `files            ${folder}`,
  ].join('\n')
  return { screen, json, verdict: journal.verdict }
}
