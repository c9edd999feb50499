// Renders the time that a drill has spent on each phase, for `--verbose`.
import { sanitizeLine } from '#schema/names.ts'
import type { TimeSpent } from '#schema/record/time-spent.ts'
import { sum } from '#util/distribution.ts'
import { wrapLine } from '#util/text-table.ts'

const minListedMs = 500
const durationWidth = 11

const totalMsOf = (phases: TimeSpent): number => sum(phases.map(({ durationMs }) => durationMs))
const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

export function timeSpentLines(phases: TimeSpent, columns: number): readonly string[] {
  const { listed = [], short = [] } = Object.groupBy(phases, ({ durationMs }) =>
    durationMs < minListedMs ? 'short' : 'listed',
  )
  if (short.length > 0) listed.push({ phase: 'Shorter phases', durationMs: totalMsOf(short) })
  const rows = listed.map(({ phase, durationMs }) => `${formatSeconds(durationMs).padStart(durationWidth)}  ${phase}`)
  return [
    '',
    `  Time spent: ${formatSeconds(totalMsOf(phases))}`,
    ...rows.flatMap((row) => wrapLine(sanitizeLine(row), columns, durationWidth + 2)),
  ]
}
