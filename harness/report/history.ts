// Drill history: mean and median time to restore (MTTR), and the RTO and RPO of each drill, oldest first.
import { sanitizeLine } from '#protocol/names.ts'
import type { Journal } from '#protocol/journal.ts'
import { standardLayout } from '#protocol/layout.ts'
import { formatMs } from '#protocol/values.ts'
import { renderTable } from '#runtime/text-table.ts'
import { distribution, type Distribution, sum } from './distribution.ts'
import { formatFirstWriteTime, formatLostWrites, formatMetric, formatRestored, storeLosses } from './format-metrics.ts'
import { truncate } from './format.ts'

interface PastDrill {
  readonly drill: string
  readonly startedAt: string
  readonly verdict: Journal['verdict']
  readonly firstWriteMs: number | null
  readonly restoredMs: number | null
  /** Acknowledged writes lost in the source of truth. */
  readonly lost: number | null
  /** Formatted values, including uncertainty. */
  readonly formatted: { readonly firstWrite: string; readonly restored: string; readonly lost: string }
  /** The reason for the first missing value; null if none is missing. */
  readonly why: string | null
}

export interface History {
  readonly runbook: string
  /** Regions and witness; null for the default layout. */
  readonly sites: string | null
  /** The stack's label. */
  readonly stack: string
  readonly n: number
  readonly passed: number
  /** A drill that did not recover, or whose outage was cut off, counts with the time that was observed. */
  readonly mttrMeanMs: number | null
  readonly restored: Distribution | null
  /** The number of such drills. Unless it is 0, the mean and `restored` are lower bounds. */
  readonly unfinished: number
  readonly firstWrite: Distribution | null
  readonly lost: Distribution | null
  readonly drills: readonly PastDrill[]
}

function pastDrill(journal: Journal): PastDrill {
  const { rto, rpo } = journal
  const metrics = {
    firstWrite: formatMetric(journal, 'rto.firstWriteMs', rto.firstWriteMs, (value) =>
      formatFirstWriteTime(value, rto),
    ),
    restored: formatRestored(journal, 'rto', rto, true),
    lost: formatLostWrites(journal, 'rpo', rpo),
  }
  return {
    drill: journal.drill,
    startedAt: journal.startedAt,
    verdict: journal.verdict,
    firstWriteMs: rto.firstWriteMs,
    restoredMs: rto.restoredMs,
    lost: storeLosses(journal)[0]?.lostCount ?? null,
    formatted: { firstWrite: metrics.firstWrite.text, restored: metrics.restored.text, lost: metrics.lost.text },
    why: Object.values(metrics).find(({ why }) => why !== null)?.why ?? null,
  }
}

function sitesOf({ topology: { regions, witness } }: Journal): string | null {
  const sites = [...regions, ...(witness === null ? [] : [`witness ${witness}`])].join(', ')
  return sites === standardLayout.regions.join(', ') ? null : sites
}

function subjectOf(journal: Journal): Pick<History, 'runbook' | 'sites' | 'stack'> {
  return { runbook: journal.runbook, sites: sitesOf(journal), stack: journal.stack.label }
}

const titleOf = ({ runbook, sites, stack }: ReturnType<typeof subjectOf>): string =>
  `${runbook}${sites === null ? '' : ` in ${sites}`}, ${stack}`

/** Groups drills by runbook, layout and stack, because results are comparable only within such a group. */
export function historiesOf(journals: readonly Journal[]): readonly History[] {
  const byTitle = Map.groupBy(journals, (each) => `${titleOf(subjectOf(each))} ${each.topology.stack}`)
  return [...byTitle]
    .toSorted(([left], [right]) => (left < right ? -1 : 1))
    .flatMap(([, unsorted]) => {
      const own = unsorted.toSorted((left, right) => Date.parse(left.startedAt) - Date.parse(right.startedAt))
      const [first] = own
      if (first === undefined) return []
      const drills = own.map(pastDrill)
      const restored = own.flatMap(
        ({ rto, atLeast }) => rto.restoredMs ?? rto.ongoingOutageMs ?? atLeast['rto.restoredMs'] ?? [],
      )
      const finished = own.filter(({ rto }) => rto.restoredMs !== null && rto.restoredRange?.highMs !== null)
      return {
        ...subjectOf(first),
        n: drills.length,
        passed: drills.filter(({ verdict }) => verdict === 'pass').length,
        mttrMeanMs: restored.length === 0 ? null : sum(restored) / restored.length,
        restored: distribution(restored),
        unfinished: restored.length - finished.length,
        firstWrite: distribution(drills.map((each) => each.firstWriteMs)),
        lost: distribution(drills.map((each) => each.lost)),
        drills,
      }
    })
}

/** Renders one block character per value, scaled to the maximum, and a dot for each unknown value. */
export function sparkline(values: readonly (number | null)[]): string {
  const max = Math.max(...values.map((each) => each ?? 0), 1)
  return values.map((each) => (each === null ? '·' : '▁▂▃▄▅▆▇█'[Math.min(7, Math.floor((each / max) * 8))])).join('')
}

function mttrText({ mttrMeanMs, restored, unfinished }: History): string {
  if (mttrMeanMs === null || restored === null) return 'MTTR unknown'
  const times = `mean ${formatMs(mttrMeanMs)}, median ${formatMs(restored.median)}`
  if (unfinished === 0) return `MTTR ${times} (n ${restored.n})`
  return `MTTR at least: ${times} (n ${restored.n}; ${unfinished} without an observed recovery)`
}

/** @param changed warnings about files that were modified after their drill */
export function renderHistoryText(histories: readonly History[], changed: readonly string[] = []): string {
  const warnings = changed.map((each) => `! ${sanitizeLine(each)}\n`).join('')
  const tables = histories
    .map((each) => {
      const rows = each.drills.map(({ startedAt, verdict, formatted, why }) => [
        `  ${startedAt.slice(0, 16).replace('T', ' ')}`,
        verdict,
        formatted.firstWrite,
        formatted.restored,
        formatted.lost,
        why === null ? '' : truncate(why),
      ])
      return [
        `${sanitizeLine(titleOf(each))}: n ${each.n}, ${each.passed} passed; ${mttrText(each)}`,
        `  restored  ${sparkline(each.drills.map(({ restoredMs }) => restoredMs))}`,
        renderTable([['  started (UTC)', 'verdict', 'first write', 'restored', 'lost', ''], ...rows]),
        '',
      ].join('\n')
    })
    .join('\n')
  return warnings === '' ? tables : `${warnings}\n${tables}`
}
