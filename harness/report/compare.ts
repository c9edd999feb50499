// Compares groups of drills: n, min, median and max of each metric, as tables and dot plots.
import { sanitizeLine } from '#protocol/names.ts'
import { countUnsuccessfulRequests, type Journal } from '#protocol/journal.ts'
import { distribution, renderTable, type Distribution } from './distribution.ts'
import { formatMs, formatRangeMs } from '#harness/runbook/objectives.ts'
import { escapeMarkup } from './escape.ts'
import { failbackGapResolution, unknownReason } from './format-metrics.ts'
import { numberCell, section, table, textCell } from './markup.ts'
import { style } from './style.ts'
import { phaseNames } from './format.ts'

export interface DrillGroup {
  readonly name: string
  readonly drills: readonly Journal[]
  /** One warning for each file that was modified after its drill. */
  readonly changed: readonly string[]
}

/** Splits a group that contains drills of several stacks, because their results are not one distribution. */
export function splitByStack(group: DrillGroup): readonly DrillGroup[] {
  const parts = [...Map.groupBy(group.drills, ({ stack }) => stack.label)]
  if (parts.length === 1) return [group]
  return parts.map(([label, drills], index) => ({
    name: `${group.name} (${label})`,
    drills,
    changed: index === 0 ? group.changed : [],
  }))
}

interface MetricDefinition {
  readonly name: string
  /** The metric's path in the journal, which is also its key in `unknown`. */
  readonly path: string | ((journal: Journal) => string)
  readonly isMs: boolean
  readonly of: (journal: Journal) => number | null
  /** Whether the outage was still in progress when the load ended. */
  readonly isOut?: (journal: Journal) => boolean
  /** Measurement uncertainty in ms. */
  readonly resolutionOf?: (journal: Journal) => number | null
  /** The measured value is an upper bound. */
  readonly isUpperEnd?: true
}

/** The sources of truth share a row, so that different stacks can be compared. */
function lossMetrics(drills: readonly Journal[]): readonly MetricDefinition[] {
  const first = [...new Set(drills.map(({ stack }) => stack.stores[0]?.label))].join(' / ')
  const derived = new Map(drills.flatMap(({ stack }) => stack.stores.slice(1).map(({ name, label }) => [name, label])))
  const metric = (name: string, key: 'lostCount' | 'windowMs', store?: string): MetricDefinition => ({
    name,
    path: ({ stack }) => `rpo.${store ?? stack.stores[0]?.name}.${key}`,
    isMs: key === 'windowMs',
    of: ({ stack, rpo }) => rpo[store ?? stack.stores[0]?.name ?? '']?.[key] ?? null,
  })
  return [
    metric(`lost, ${first}`, 'lostCount'),
    metric(`RPO window, ${first}`, 'windowMs'),
    ...[...derived].map(([store, label]) => metric(`lost, ${label}`, 'lostCount', store)),
  ]
}

const metricsOf = (drills: readonly Journal[]): readonly MetricDefinition[] => [
  {
    name: 'RTO first write',
    path: 'rto.firstWriteMs',
    isMs: true,
    of: ({ rto }) => rto.firstWriteMs,
    isOut: ({ rto, atLeast }) => rto.firstWriteMs === null && atLeast['rto.firstWriteMs'] !== undefined,
    resolutionOf: ({ rto }) => rto.firstWriteResolutionMs,
    isUpperEnd: true,
  },
  {
    name: 'RTO restored',
    path: 'rto.restoredMs',
    isMs: true,
    of: ({ rto }) => rto.restoredMs,
    isOut: ({ rto }) => rto.stillOutMs !== null,
    resolutionOf: ({ rto }) => rto.resolutionMs,
  },
  ...phaseNames.map((phase): MetricDefinition => ({
    name: `phase ${phase}`,
    path: `rto.phases.${phase}Ms`,
    isMs: true,
    of: ({ rto }) => rto.phases[`${phase}Ms`],
  })),
  {
    name: 'longest gap',
    path: 'outage.longestMs',
    isMs: true,
    of: ({ outage }) => (outage.open ? null : outage.longestMs),
    isOut: ({ outage }) => outage.open,
    resolutionOf: ({ outage }) => outage.resolutionMs,
    isUpperEnd: true,
  },
  {
    name: 'failback gap',
    path: 'failback.outageMs',
    isMs: true,
    of: ({ failback }) => (failback.open ? null : failback.outageMs),
    isOut: ({ failback }) => failback.open,
    resolutionOf: failbackGapResolution,
    isUpperEnd: true,
  },
  { name: 'failback failed', path: 'failback.failed', isMs: false, of: ({ failback }) => failback.failed },
  ...lossMetrics(drills),
  { name: 'split brain', path: 'splitBrain.count', isMs: false, of: ({ splitBrain }) => splitBrain.count },
  { name: 'failed or unknown', path: 'requests.failed', isMs: false, of: countUnsuccessfulRequests },
]

/** Counts of drills that have no value for a metric and are therefore excluded from n. */
interface ExcludedCounts {
  readonly unknown: number
  /** Drills in which service never recovered. */
  readonly stillOut: number
}

export interface ComparedMetric {
  readonly metric: string
  readonly unit: 'ms' | 'count'
  /** Distribution by group name; null if no drill in the group has a value. */
  readonly groups: Readonly<Record<string, Distribution | null>>
  readonly notKnown: Readonly<Record<string, ExcludedCounts>>
  readonly values: Readonly<Record<string, readonly number[]>>
  /** Largest uncertainty in each group, in ms; null if not applicable. */
  readonly resolutions: Readonly<Record<string, number | null>>
  /** The values are upper bounds, so the uncertainty applies only downward. */
  readonly isUpperEnd: boolean
  /**
   * Whether two groups with at least three values each have disjoint ranges, even after allowing for uncertainty.
   */
  readonly differs: boolean
}

const noneUnknown: ExcludedCounts = { unknown: 0, stillOut: 0 }

/** With fewer runs, disjoint ranges are too likely to be random. */
const minRuns = 3

function countExcluded(
  journals: readonly Journal[],
  { path, of, isOut = () => false }: MetricDefinition,
): ExcludedCounts {
  const without = journals.filter((each) => of(each) === null)
  return {
    stillOut: without.filter(isOut).length,
    unknown: without.filter(
      (each) => !isOut(each) && unknownReason(each, typeof path === 'string' ? path : path(each)) !== null,
    ).length,
  }
}

function hasDisjointRanges(ranges: readonly Distribution[]): boolean {
  const known = ranges.filter((each) => each.n >= minRuns)
  return known.some((left) => known.some((right) => left.max < right.min))
}

function compareMetric(kind: MetricDefinition, groups: readonly DrillGroup[]): ComparedMetric | null {
  const isUpperEnd = kind.isUpperEnd === true
  const byGroup = groups.map(({ name, drills }) => {
    const resolutions = drills.flatMap((each) => kind.resolutionOf?.(each) ?? [])
    return {
      name,
      seen: distribution(drills.map(kind.of)),
      values: drills.map(kind.of).filter((each) => each !== null),
      notKnown: countExcluded(drills, kind),
      resolution: resolutions.length === 0 ? null : Math.max(...resolutions),
    }
  })
  if (byGroup.every(({ seen: observed, notKnown }) => observed === null && notKnown.unknown + notKnown.stillOut === 0))
    return null
  const record = <Value>(of: (group: (typeof byGroup)[number]) => Value): Readonly<Record<string, Value>> =>
    Object.fromEntries(byGroup.map((group) => [group.name, of(group)]))
  const ranges = byGroup.flatMap(({ seen, resolution }) =>
    seen === null ? [] : widen(seen, resolution ?? 0, isUpperEnd),
  )
  return {
    metric: kind.name,
    unit: kind.isMs ? 'ms' : 'count',
    groups: record(({ seen: observed }) => observed),
    notKnown: record(({ notKnown }) => notKnown),
    values: record(({ values }) => values),
    resolutions: record(({ resolution }) => resolution),
    isUpperEnd,
    differs: hasDisjointRanges(ranges),
  }
}

export function compareGroups(groups: readonly DrillGroup[]): readonly ComparedMetric[] {
  return metricsOf(groups.flatMap(({ drills }) => drills))
    .map((kind) => compareMetric(kind, groups))
    .filter((each) => each !== null)
}

function formatValue(value: number, unit: ComparedMetric['unit']): string {
  return unit === 'ms' ? formatMs(value) : String(value)
}

/** Example: `2 unknown, 1 not recovered`. Empty if no drill was excluded. */
export function formatExcludedCounts({ unknown, stillOut }: ExcludedCounts): string {
  return [
    ...(unknown === 0 ? [] : [`${unknown} unknown`]),
    ...(stillOut === 0 ? [] : [`${stillOut} not recovered`]),
  ].join(', ')
}

const heads = ['n', 'min', 'median', 'max', 'with uncertainty', 'excluded'] as const

function formatBounds(values: Distribution | null, resolution: number | null, isUpperEnd: boolean): string {
  if (values === null || resolution === null) return ''
  const { min, max } = widen(values, resolution, isUpperEnd)
  return formatRangeMs(min, max)
}

/** Extends the range by the measurement uncertainty. */
function widen(values: Distribution, resolution: number, isUpperEnd: boolean): Distribution {
  return { ...values, min: values.min - resolution, max: values.max + (isUpperEnd ? 0 : resolution) }
}

function cells({ groups, notKnown, resolutions, isUpperEnd, unit }: ComparedMetric, group: string): readonly string[] {
  const observed = groups[group] ?? null
  const rest = [
    formatBounds(observed, resolutions[group] ?? null, isUpperEnd),
    formatExcludedCounts(notKnown[group] ?? noneUnknown),
  ]
  if (observed === null) return ['0', '-', '-', '-', ...rest]
  const { n, min, median, max } = observed
  return [String(n), ...[min, median, max].map((value) => formatValue(value, unit)), ...rest]
}

function describeGroup(group: DrillGroup): string {
  const { name, drills } = group
  const count = (verdict: Journal['verdict']): number => drills.filter((each) => each.verdict === verdict).length
  const verdicts = `${count('pass')} of ${drills.length} passed, ${count('fail')} failed, ${count('unknown')} unknown`
  return `${name}: ${[verdicts, ...objectivesOf(group)].join('; ')}`
}

/** Describes how often each objective was met. */
function objectivesOf({ drills }: DrillGroup): readonly string[] {
  const names = [...new Set(drills.flatMap((each) => each.objectives.map(({ name }) => name)))]
  return names.map((name) => {
    const all = drills.flatMap((each) => each.objectives.filter((objective) => objective.name === name))
    return `${name} met in ${all.filter(({ status }) => status === 'met').length} of ${all.length}`
  })
}

export function renderComparisonText(groups: readonly DrillGroup[], compared: readonly ComparedMetric[]): string {
  const rows = compared.flatMap((each) =>
    groups.map((group, index) => [
      index === 0 ? `${each.differs ? '* ' : '  '}${each.metric}` : '',
      group.name,
      ...cells(each, group.name),
    ]),
  )
  return [
    ...groups.map(describeGroup).map(sanitizeLine),
    ...groups.flatMap(({ changed }) => changed.map((each) => `! ${sanitizeLine(each)}`)),
    '',
    renderTable([['  metric', 'group', ...heads], ...rows]),
    '',
    '* two groups of at least three drills have ranges that do not overlap, even with measurement uncertainty',
  ].join('\n')
}

/** One line of a dot plot. `links` has the URL of each value. */
type DotRow = Readonly<{ name: string; values: readonly number[]; links?: readonly string[] }>

function dots({ metric, values, unit }: ComparedMetric): string {
  const rows = Object.entries(values).map(([name, all]) => ({ name, values: all }))
  return dotPlot(metric, rows, (value) => formatValue(value, unit))
}

export function dotPlot(name: string, lines: readonly DotRow[], format: (value: number) => string): string {
  const max = Math.max(1, ...lines.flatMap(({ values }) => values))
  const rows = lines.map(({ name: group, values: all, links }) => {
    const median = distribution(all)?.median ?? null
    const marks = all.map((value, index) => {
      const dot = `<circle cx="${(10 + (value / max) * 980).toFixed(1)}" cy="12" r="7" class="dot"/>`
      return links ? `<a href="${escapeMarkup(links[index] ?? '')}" aria-label="${format(value)}">${dot}</a>` : dot
    })
    const line = median === null ? '' : `<path class="median" d="M${(10 + (median / max) * 980).toFixed(1)} 1V23"/>`
    const label = `${group}: ${all.length} values, median ${median === null ? 'unknown' : format(median)}`
    return `<div class="row"><div class="name">${escapeMarkup(group)}</div><svg viewBox="0 0 1000 24" role="${links ? 'group' : 'img'}" aria-label="${escapeMarkup(label)}">${line}${marks.join('')}</svg></div>`
  })
  return `<figure><figcaption>${escapeMarkup(`${name}, 0 to ${format(max)}; the line is the median`)}</figcaption>${rows.join('\n')}</figure>`
}

function stacked(groups: readonly DrillGroup[], compared: readonly ComparedMetric[]): string {
  const medians = groups.map((group) => ({
    group: group.name,
    parts: phaseNames.flatMap((phase) => {
      const median = compared.find((each) => each.metric === `phase ${phase}`)?.groups[group.name]?.median
      return median === undefined ? [] : [{ phase, median }]
    }),
  }))
  const max = Math.max(1, ...medians.map(({ parts }) => parts.reduce((sum, { median }) => sum + median, 0)))
  const rows = medians.map(({ group, parts }) => {
    let left = 0
    const bars = parts.map(({ phase, median }) => {
      const from = left
      left += (median / max) * 100
      return `<div class="bar epoch" style="left:${from.toFixed(2)}%;width:${((median / max) * 100).toFixed(2)}%" title="${phase} ${formatMs(median)}">${phase}</div>`
    })
    const track = bars.length === 0 ? 'no phases were measured' : bars.join('')
    return `<div class="row lane"><div class="name">${escapeMarkup(group)}</div><div class="track">${track}</div></div>`
  })
  return `<figure><figcaption>Stacked phase medians; the full width is ${formatMs(max)}.</figcaption>${rows.join('\n')}</figure>`
}

/** Plots each measured metric. Metrics that are always 0 are only listed. */
function distributions(compared: readonly ComparedMetric[]): readonly string[] {
  const metrics = compared.filter((each) => !each.metric.startsWith('phase '))
  const observed = ({ values }: ComparedMetric): readonly number[] => Object.values(values).flat()
  const hasSpread = (each: ComparedMetric): boolean => observed(each).some((value) => value !== 0)
  const zeros = metrics.filter((each) => observed(each).length > 0 && !hasSpread(each)).map((each) => each.metric)
  return [
    ...metrics.filter(hasSpread).map(dots),
    zeros.length === 0 ? '' : `<p class="soft">${escapeMarkup(`0 in every drill: ${zeros.join(', ')}`)}</p>`,
  ]
}

export function renderComparisonHtml(groups: readonly DrillGroup[], compared: readonly ComparedMetric[]): string {
  const rows = compared.flatMap((each) =>
    groups.map((group) => [
      textCell(each.metric),
      textCell(group.name),
      ...cells(each, group.name).map(numberCell),
      textCell(each.differs ? 'differs' : ''),
    ]),
  )
  const title = groups.map((group) => group.name).join(' vs. ')
  return comparisonPage(title, [
    ...groups.map((group) => `<p>${escapeMarkup(describeGroup(group))}</p>`),
    ...groups.flatMap(({ changed }) => changed.map((each) => `<p class="alert bad">${escapeMarkup(each)}</p>`)),
    section('phases', 'Phases', stacked(groups, compared)),
    section('plots', 'Distributions', ...distributions(compared)),
    section(
      'metrics',
      'Metrics',
      table({
        caption:
          'A metric differs if two groups of at least three drills have ranges that do not overlap, even with measurement uncertainty.',
        heads: ['metric', 'group', ...heads, ''],
        rows,
      }),
    ),
  ])
}

export function comparisonPage(title: string, parts: readonly string[], ownStyle = ''): string {
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><title>${escapeMarkup(title)}</title><style>${style}${ownStyle}
.row > svg { width: 100%; height: auto; min-height: 14px; border-left: 1px solid; border-bottom: 1px dotted } .dot { fill: var(--blue); fill-opacity: .55 } .median { stroke: var(--ink); stroke-width: 2 } .row > .name { overflow-wrap: anywhere; line-height: 1.2 } .row { margin: .35rem 0; grid-template-columns: min(16rem, 35%) minmax(0, 1fr) }</style></head>
<body><main><h1>${escapeMarkup(title)}</h1>
${parts.join('\n')}
</main></body></html>
`
}
