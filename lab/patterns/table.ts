// The patterns side by side: the same figures on the screen and on the page. Pure.
import { patterns } from '#protocol/patterns/patterns.ts'
import { distribution, renderTable, sum } from '#report/distribution.ts'
import { bytesText } from '#report/words.ts'
import { formatMs } from '#runbook/objectives.ts'
import { notInN, troubleLines } from '../bench/failover.ts'
import { moneyText, priceLines } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'
import { type Comparison, costOf, type PatternMeasured, type PatternRun } from './comparison.ts'

/** A figure, and below it what belongs to it: so five columns fit a terminal. */
type Lines = readonly string[]

export const smallWorldWords =
  'Containers start in seconds and the data is small. Machines and real data take minutes to hours.'

/** The median, the range, and the runs that are not in them. */
function spread(
  runs: readonly PatternRun[],
  key: 'firstWriteMs' | 'restoredMs' | 'otherOutageMs' | 'rpoMs' | 'lost' | 'failedElsewhere',
  shown: (value: number) => string,
): Lines {
  const of = distribution(runs.map((each) => each[key]))
  const range = of === null || of.min === of.max ? '' : `${shown(of.min)} to ${shown(of.max)}`
  const lines = [of === null ? '' : shown(of.median), range, ...notInN(runs, key).split(', ')].filter(
    (each) => each !== '',
  )
  return lines.length === 0 ? ['unknown'] : lines
}

function standbyUse(
  { use }: PatternMeasured,
  key: 'memoryBytes' | 'processorSecondsPerHour',
  shown: (value: number) => string,
): Lines {
  if ('unknown' in use) return ['unknown']
  return [shown(sum(use.regions.filter(({ isHome }) => !isHome).map((each) => each[key])))]
}

/** A title, and a cell for each pattern. */
export function patternRows(
  measured: readonly PatternMeasured[],
  sheet: PriceSheet,
): readonly (readonly [string, readonly Lines[]])[] {
  const rows: Readonly<Record<string, (each: PatternMeasured) => Lines>> = {
    'DR level': ({ pattern }) => [`L${patterns[pattern].level}`],
    'RTO, as guides say': ({ pattern }) => [patterns[pattern].quoted.rto],
    'RPO, as guides say': ({ pattern }) => [patterns[pattern].quoted.rpo],
    drills: ({ runs }) => [String(runs.length)],
    load: ({ rate }) => [`${rate} operations/s`],
    'RTO, first write': ({ runs }) => spread(runs, 'firstWriteMs', formatMs),
    'RTO, restored': ({ runs }) => spread(runs, 'restoredMs', formatMs),
    'other outage': ({ runs }) => spread(runs, 'otherOutageMs', (ms) => (ms === 0 ? 'none' : formatMs(ms))),
    RPO: ({ runs }) => spread(runs, 'rpoMs', formatMs),
    'acked writes lost': ({ runs }) => spread(runs, 'lost', String),
    'failed elsewhere': ({ pattern, runs }) =>
      patterns[pattern].usersHaveHomes === true ? spread(runs, 'failedElsewhere', String) : ['-'],
    'CPU wait': ({ runs }) => {
      const shares = distribution(runs.map(({ cpuWaitRatio }) => cpuWaitRatio))
      return [shares === null ? 'unknown' : `${Math.round(100 * shares.median)} %`]
    },
    'cost per month': (each) => [moneyText(costOf(each, sheet)?.world ?? null, sheet)],
    'standbys: cost': (each) => [moneyText(costOf(each, sheet)?.standbys ?? null, sheet)],
    'standbys: memory': (each) => standbyUse(each, 'memoryBytes', bytesText),
    'standbys: processors': (each) =>
      standbyUse(each, 'processorSecondsPerHour', (seconds) => (seconds / 3600).toFixed(2)),
    'needs a provisioner': ({ pattern }) => [patterns[pattern].standby === null ? 'no' : 'yes'],
  }
  return Object.entries(rows).map(([title, cell]) => [title, measured.map(cell)])
}

/** How the table is to be read. */
export function patternNotes(measured: readonly PatternMeasured[], sheet: PriceSheet): Lines {
  const unasked = measured.filter(
    ({ use }) => 'regions' in use && use.regions.some((each) => each.unaskedDisks.length > 0),
  )
  const names = unasked.map(({ pattern }) => pattern).join(', ')
  return [
    'Figures of drills are medians, with the least and the most below them.',
    smallWorldWords,
    'Other outage: service broke down or was too slow at another time, such as while the lost region came back. It is not in the RTO.',
    'CPU wait: the highest percentage of a drill that one process waited for a CPU. High values inflate the times.',
    'Failed elsewhere: requests that failed in the whole drill, of users whose home is not the lost region.',
    'Standbys: all regions but the lost one, also where they have users. etcd and a controller run in every region, in every pattern.',
    ...priceLines(sheet),
    ...(names === '' ? [] : [`The disks of dormant containers can't be asked, and are not in the cost of ${names}.`]),
  ]
}

/** Each drill that did not pass, and why a figure is unknown. */
export function patternTroubles(measured: readonly PatternMeasured[]): Lines {
  return [
    ...measured.flatMap(({ pattern, use }) => ('unknown' in use ? [`unknown cost of ${pattern}: ${use.unknown}`] : [])),
    ...troubleLines(measured.flatMap(({ runs }) => runs)),
  ]
}

/** `12 min 5 s` */
export function wallTimeText({ wallMs }: Comparison): string {
  const seconds = Math.round(wallMs / 1000)
  return `${Math.floor(seconds / 60)} min ${seconds % 60} s`
}

function patternTable(measured: readonly PatternMeasured[], sheet: PriceSheet): string {
  const lines = patternRows(measured, sheet).flatMap(([title, cells]) =>
    Array.from({ length: Math.max(...cells.map((cell) => cell.length)) }, (_, line) => [
      line === 0 ? title : '',
      ...cells.map((cell) => cell[line] ?? ''),
    ]),
  )
  return renderTable([['', ...measured.map(({ pattern }) => pattern)], ...lines])
}

const columnsInTerminal = 5

export function patternScreen(comparison: Comparison, sheet: PriceSheet): string {
  const measured = comparison.patterns
  const parts = Map.groupBy(measured, (_, index) => Math.floor(index / columnsInTerminal))
  return [
    ...[...parts.values()].flatMap((part) => [patternTable(part, sheet), '']),
    ...patternNotes(measured, sheet),
    ...patternTroubles(measured),
    `Wall time: ${wallTimeText(comparison)}`,
  ].join('\n')
}
