// Renders a comparison of variants for the terminal and as an HTML page.
import { relative } from 'node:path'
import { comparisonPage, dotPlot } from '#harness/report/compare.ts'
import { distribution, renderTable } from '#harness/report/distribution.ts'
import { escapeMarkup } from '#harness/report/escape.ts'
import { numberCell, section, table, textCell } from '#harness/report/markup.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import { isRemoteArea, nearestRegion, roundTripMs } from '#protocol/layout.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Area } from '#protocol/sites.ts'
import { type MetricKey, type Variant, verdictsOf } from './variants.ts'

const metrics = [
  { key: 'firstWriteMs', title: 'first write', isPlotted: false },
  { key: 'restoredMs', title: 'RTO', isPlotted: true },
  { key: 'lost', title: 'lost writes', isPlotted: true },
  { key: 'lostWindowMs', title: 'loss window', isPlotted: false },
  { key: 'splitBrain', title: 'split brain', isPlotted: false },
  { key: 'writeLatencyMs', title: 'write p50 before the fault', isPlotted: true },
] as const
const plotted = metrics.filter(({ isPlotted }) => isPlotted)
const caption = 'Several runs are shown as median (min to max). The range of a single run is its uncertainty.'

const formatOf = (key: MetricKey): typeof formatMs => (key.endsWith('Ms') ? formatMs : String)
const valuesOf = ({ runs }: Variant, key: MetricKey): number[] => runs.flatMap((run) => run.metrics?.[key].value ?? [])
const tally = (all: readonly string[]): string[] =>
  [...Map.groupBy(all, String)].map(([text, { length }]) => `${length} ${text}`)

function spread(values: readonly number[], format: typeof formatMs): string[] {
  const found = distribution(values)
  if (found === null) return []
  return [format(found.median) + (found.min === found.max ? '' : ` (${format(found.min)} to ${format(found.max)})`)]
}

function cell(variant: Variant, key: MetricKey): string {
  const all = variant.runs.map((run) => run.metrics?.[key] ?? { value: null, text: 'unknown' })
  if (all.length <= 1) return all[0]?.text ?? 'not run'
  const missing = all.flatMap(({ value, text }) => (value === null ? text.replace(/(, at least| after) .*/, '') : []))
  return [...spread(valuesOf(variant, key), formatOf(key)), ...tally(missing)].join('; ')
}

/** The configured round trip between each pair of regions, ascending. */
export function roundTripsMs({ topology }: Runbook): number[] {
  return topology.regions
    .flatMap((one, index, all) => all.slice(index + 1).map((other) => roundTripMs(topology, one, other)))
    .sort((left, right) => left - right)
}

export function placement(topology: Runbook['topology'], areas: readonly Area[]): string {
  const places = areas.map((area) => {
    const region = nearestRegion(topology, area)
    const distance = isRemoteArea(topology, area) ? `at ${formatMs(roundTripMs(topology, area, region))} from` : 'in'
    return `${distance} ${region === topology.home ? 'the home' : 'another'} region`
  })
  return tally(places.sort()).join(', ')
}

/** Lists the conditions that differ between the variants, and then the problems of their runs. */
export function notesOf(variants: readonly Variant[]): readonly string[] {
  const differs = (title: string, describe: (runbook: Runbook) => string): string[] => {
    const groups = [...Map.groupBy(variants, ({ loaded }) => describe(loaded.runbook))]
    const parts = groups.map(([text, group]) => `${group.map(({ name }) => name).join(', ')}: ${text}`)
    return groups.length > 1 ? [`${title}, which affects the results. ${parts.join('; ')}`] : []
  }
  return [
    ...differs(
      'WAN delays differ',
      (runbook) => [...new Set(roundTripsMs(runbook))].map((ms) => formatMs(ms)).join(', ') || 'one region',
    ),
    ...differs('Client placement differs', ({ topology, load }) => placement(topology, load.from)),
    ...differs('Client timeouts differ', ({ load }) => formatMs(load.timeout)),
    ...variants.flatMap(({ name, runs }) =>
      runs[0]?.hasMoreDataSets ? `${name}: the metrics cover only the first data set` : [],
    ),
    ...new Set(
      variants.flatMap(({ name, runs }) => runs.flatMap(({ notes }) => notes.map((note) => `${name}: ${note}`))),
    ),
  ]
}

const rowsOf = (variants: readonly Variant[]): string[][] => [
  ['verdict', ...variants.map(verdictsOf).map((all) => (all.length === 1 ? all : tally(all)).join(', '))],
  ...metrics.map(({ key, title }) => [title, ...variants.map((each) => cell(each, key))]),
  [
    'round trip between regions',
    ...variants.map(({ loaded }) => spread(roundTripsMs(loaded.runbook), formatMs)[0] ?? 'none'),
  ],
]

export function renderVariantsText(title: string, variants: readonly Variant[]): string {
  const names = variants.map(({ name }) => name)
  const label = ({ name }: Variant): string => `  ${name.padEnd(Math.max(...names.map(({ length }) => length)))}  `
  const charts = plotted.map(({ key, title: metric }) => {
    const median = (each: Variant): number => distribution(valuesOf(each, key))?.median ?? 0
    const bar = (each: Variant): string =>
      '█'.repeat(Math.ceil((30 * median(each)) / Math.max(1, ...variants.map(median))))
    return [metric, ...variants.map((each) => label(each) + `${bar(each)} ${cell(each, key)}`.trim())]
  })
  const reports = variants.flatMap((each) => each.runs.map(({ report }) => label(each) + (report ?? 'none')))
  const top = [title, renderTable([['', ...names], ...rowsOf(variants)]), caption]
  const blocks = [top, ...charts, ['reports', ...reports], notesOf(variants).map((note) => `! ${note}`)]
  return blocks
    .map((lines) => lines.join('\n'))
    .join('\n\n')
    .trimEnd()
}

export const reportHref = (folder: string, report: string): string =>
  relative(folder, report).split('/').map(encodeURIComponent).join('/')

/** @param folder the folder of the page, which its links are relative to */
export function renderVariantsHtml(title: string, variants: readonly Variant[], folder: string): string {
  const href = (report: string): string => reportHref(folder, report)
  const links = variants.map(({ runs }) => ({
    html: runs
      .map(({ report }, index) => (report === null ? '' : `<a href="${href(report)}">run ${index + 1}</a>`))
      .join(' '),
    isNumeric: true,
  }))
  const rows = rowsOf(variants).map(([head = '', ...cells]) => [textCell(head), ...cells.map(numberCell)])
  const plots = plotted.map(({ key, title: metric }) => {
    const lines = variants.map((each) => ({
      name: `${each.name}: ${cell(each, key)}`,
      values: valuesOf(each, key),
      links: each.runs.flatMap((run) =>
        run.report === null || run.metrics?.[key].value === null ? [] : href(run.report),
      ),
    }))
    return dotPlot(metric, lines, formatOf(key))
  })
  const heads = ['metric', ...variants.map(({ name }) => name)]
  return comparisonPage(title, [
    table({ caption, heads, rows: [...rows, [textCell('reports'), ...links]] }),
    ...notesOf(variants).map((note) => `<p class="alert">${escapeMarkup(note)}</p>`),
    section('plots', 'Runs', ...plots),
  ])
}
