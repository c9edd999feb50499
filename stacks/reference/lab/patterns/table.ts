// The pattern comparison table, shared by the terminal output and the HTML page.
import { distribution, renderTable, sum } from '#harness/report/distribution.ts'
import { formatBytes } from '#harness/report/format.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { describeExcludedRuns, describeRunProblems } from '#harness/lab/bench/failover.ts'
import { formatMoney, priceLines } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'
import { caveatsOf, compared, multiWriter } from './compared.ts'
import { type Comparison, costOf, type PatternMeasurement, type PatternRun } from './comparison.ts'
import { costNoiseRatio, formatCostRatio, isCostWithinNoise, isRtoWithinNoise } from './differences.ts'

/** A cell: a value, with details on further lines so that five columns fit a terminal. */
type Lines = readonly string[]

export const scaleCaveat =
  'Here containers start in seconds and the data is small. Real machines and data take minutes to hours.'

/** Formats the median, the range, and the number of runs without a value. */
function spread(
  runs: readonly PatternRun[],
  key: 'firstWriteMs' | 'restoredMs' | 'otherOutageMs' | 'rpoMs' | 'lost' | 'failedElsewhere',
  format: (value: number) => string,
): Lines {
  const of = distribution(runs.map((each) => each[key]))
  const range = of === null || of.min === of.max ? '' : `${format(of.min)} to ${format(of.max)}`
  const lines = [of === null ? '' : format(of.median), range, ...describeExcludedRuns(runs, key).split(', ')].filter(
    (each) => each !== '',
  )
  return lines.length === 0 ? ['unknown'] : lines
}

function standbyUse(
  { use }: PatternMeasurement,
  key: 'memoryBytes' | 'processorSecondsPerHour',
  format: (value: number) => string,
): Lines {
  if ('unknown' in use) return ['unknown']
  return [format(sum(use.regions.filter(({ isHome }) => !isHome).map((each) => each[key])))]
}

/** The lines that open a comparison: each pattern's cost ratio, cheapest first, then the differences within noise. */
export function patternSummary(
  measured: readonly PatternMeasurement[],
  sheet: PriceSheet,
): {
  readonly ratios: readonly (readonly [pattern: string, ratio: string])[]
  readonly withinNoise: readonly string[]
} {
  const priced = measured
    .map((each) => ({ ...each, cost: costOf(each, sheet)?.world ?? null }))
    .toSorted((left, right) => (left.cost ?? Number.MAX_VALUE) - (right.cost ?? Number.MAX_VALUE))
  const withinNoise = priced.flatMap((one, index) =>
    priced.slice(index + 1).flatMap((other) => {
      const metrics = [
        ...(isCostWithinNoise(one.cost, other.cost) ? ['cost'] : []),
        ...(isRtoWithinNoise(one.runs, other.runs) ? ['RTO'] : []),
      ]
      return metrics.length === 0
        ? []
        : [`Within noise: ${metrics.join(' and ')} of ${one.pattern} and ${other.pattern}.`]
    }),
  )
  const cheapest = priced[0]?.cost ?? null
  return { ratios: priced.map(({ pattern, cost }) => [pattern, formatCostRatio(cost, cheapest)]), withinNoise }
}

/** Returns the table rows, each with a title and one cell per pattern. */
export function patternRows(
  measured: readonly PatternMeasurement[],
  sheet: PriceSheet,
): readonly (readonly [string, readonly Lines[]])[] {
  const rows: Readonly<Record<string, (each: PatternMeasurement) => Lines>> = {
    'DR level': ({ pattern }) => [`L${compared[pattern].level}`],
    'RTO, typical': ({ pattern }) => [compared[pattern].quoted.rto],
    'RPO, typical': ({ pattern }) => [compared[pattern].quoted.rpo],
    drills: ({ runs }) => [String(runs.length)],
    load: ({ rate }) => [`${rate} operations/s`],
    'RTO, first write': ({ runs }) => spread(runs, 'firstWriteMs', formatMs),
    'RTO, restored': ({ runs }) => spread(runs, 'restoredMs', formatMs),
    'other outage': ({ runs }) => spread(runs, 'otherOutageMs', (ms) => (ms === 0 ? 'none' : formatMs(ms))),
    RPO: ({ pattern, runs }) => [
      ...spread(runs, 'rpoMs', formatMs),
      ...(pattern === multiWriter ? ['if region returns'] : []),
    ],
    'acked writes lost': ({ runs }) => spread(runs, 'lost', String),
    'failed elsewhere': ({ pattern, runs }) =>
      compared[pattern].usersHaveHomes === true ? spread(runs, 'failedElsewhere', String) : ['-'],
    'CPU wait': ({ runs }) => {
      const ratios = distribution(runs.map(({ cpuWaitRatio }) => cpuWaitRatio))
      return [ratios === null ? 'unknown' : `${Math.round(100 * ratios.median)} %`]
    },
    'cost per month': (each) => [formatMoney(costOf(each, sheet)?.world ?? null, sheet)],
    'standbys: cost': (each) => [formatMoney(costOf(each, sheet)?.standbys ?? null, sheet)],
    'standbys: memory': (each) => standbyUse(each, 'memoryBytes', formatBytes),
    'standbys: CPU cores': (each) =>
      standbyUse(each, 'processorSecondsPerHour', (seconds) => (seconds / 3600).toFixed(2)),
    'needs a provisioner': ({ pattern }) => [compared[pattern].standby === null ? 'no' : 'yes'],
  }
  return Object.entries(rows).map(([title, cell]) => [title, measured.map(cell)])
}

/** Footnotes that explain the table. */
export function patternNotes(measured: readonly PatternMeasurement[], sheet: PriceSheet): Lines {
  const withDormantDisks = measured.filter(
    ({ use }) => 'regions' in use && use.regions.some((each) => each.unaskedDisks.length > 0),
  )
  const names = withDormantDisks.map(({ pattern }) => pattern).join(', ')
  return [
    'Drill results are medians, with the range below. Typical RTO and RPO are quoted from disaster recovery guides.',
    `Noise: costs at most ${100 * costNoiseRatio} % apart, or overlapping RTO ranges. With few drills, larger differences may be noise too.`,
    scaleCaveat,
    'Other outage: a separate outage or slowdown, such as while the lost region rejoined. It is not part of the RTO.',
    'CPU wait: the highest percentage of a drill that one process waited for a CPU. High values inflate the times.',
    'Failed elsewhere: failed requests of users whose home region was not lost.',
    'Standbys: all regions except the lost one, even if they serve users. Their cost includes any etcd and controller.',
    ...measured.flatMap(({ pattern }) => caveatsOf(pattern)),
    ...priceLines(sheet),
    ...(names === ''
      ? []
      : [`The disks of dormant containers cannot be measured, and are excluded from the cost of ${names}.`]),
  ]
}

/** Lists the drills that did not pass and the reasons for unknown results. */
export function patternProblems(measured: readonly PatternMeasurement[]): Lines {
  return [
    ...measured.flatMap(({ pattern, use }) => ('unknown' in use ? [`unknown cost of ${pattern}: ${use.unknown}`] : [])),
    ...describeRunProblems(measured.flatMap(({ runs }) => runs)),
  ]
}

/** Formats the elapsed time, such as `12 min 5 s`. */
export function wallTimeText({ wallMs }: Comparison): string {
  const seconds = Math.round(wallMs / 1000)
  return `${Math.floor(seconds / 60)} min ${seconds % 60} s`
}

function patternTable(measured: readonly PatternMeasurement[], sheet: PriceSheet): string {
  const lines = patternRows(measured, sheet).flatMap(([title, cells]) =>
    Array.from({ length: Math.max(...cells.map((cell) => cell.length)) }, (_, line) => [
      line === 0 ? title : '',
      ...cells.map((cell) => cell[line] ?? ''),
    ]),
  )
  return renderTable([['', ...measured.map(({ pattern }) => pattern)], ...lines])
}

const maxTerminalColumns = 5

export function formatPatternComparison(comparison: Comparison, sheet: PriceSheet): string {
  const measured = comparison.patterns
  const partCount = Math.ceil(measured.length / maxTerminalColumns)
  const parts = Map.groupBy(measured, (_, index) => Math.floor((index * partCount) / measured.length))
  const { ratios, withinNoise } = patternSummary(measured, sheet)
  return [
    'Cost relative to the cheapest pattern',
    renderTable(ratios),
    ...withinNoise,
    '',
    ...[...parts.values()].flatMap((part) => [patternTable(part, sheet), '']),
    ...patternNotes(measured, sheet),
    ...patternProblems(measured),
    `Wall time: ${wallTimeText(comparison)}`,
  ].join('\n')
}
