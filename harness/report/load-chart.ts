// Charts the success rate and latency of each client area and the WAL lag of each standby on a shared time axis.
import type { Journal } from '#protocol/journal.ts'
import { areasOf, isRemoteArea, nearestRegion } from '#protocol/layout.ts'
import type { Area } from '#protocol/sites.ts'
import { formatBytes, formatMs } from '#protocol/values.ts'
import { gridPath, laneRows, legendItem, legendLine, linePath, panelRows, ticksRow } from './chart.ts'
import { backgroundLegend, type ChartFrame, frameOf, renderMissingDataHatching } from './chart-frame.ts'
import { lanesOf } from './chart-lanes.ts'
import { formatMetric, formatRestored } from './format-metrics.ts'
import type { AreaLoadStats } from './load-stats.ts'
import type { ReportInput } from './report-input.ts'
import { lagBytes, regionsWithLag } from './series.ts'
import { formatPercent } from './format.ts'

const latencyTicks = [10, 100, 1000, 10_000]
const lagTicks = [1e3, 1e6, 1e9]
const percentTicks = [0, 1].map((at) => ({ at, text: `${at * 100} %` }))

function greatest(values: readonly number[]): number {
  return values.reduce((max, each) => Math.max(max, each), 0)
}

/** Maps a value to 0..1 on a logarithmic scale, clamping it to the range. */
function logScale(value: number, min: number, max: number): number {
  return Math.log10(Math.min(Math.max(value, min), max) / min) / Math.log10(max / min)
}

/** Subtitle of a client area's panel. */
function areaText({ journal, lostWrites }: ReportInput, area: Area, { all, ok }: AreaLoadStats): string {
  const missing = journal.collection[area]?.missing ?? 0
  const where = isRemoteArea(journal.topology, area)
    ? `near region ${nearestRegion(journal.topology, area)}`
    : 'inside the region'
  const lost = [...lostWrites.values()].filter((write) => write.area === area).length
  const counts = `${where}: ${ok} of ${all} succeeded${lost === 0 ? '' : `, but ${lost} were lost later`}${missing === 0 ? '' : `, ${missing} more are missing`}`
  const rto = journal.rto.areas[area]
  if (rto === undefined) return counts
  const path = `rto.areas.${area}`
  const first = formatMetric(journal, `${path}.firstWriteMs`, rto.firstWriteMs, formatMs).text
  const of = journal.incidents.length > 1 && journal.rto.incident !== null ? `in ${journal.rto.incident}: ` : ''
  const { text } = formatRestored(journal, path, rto, true)
  return `${counts}; ${of}${rto.isolated === undefined ? `first write ${first}, restored ` : ''}${text}`
}

function areaPanels(input: ReportInput, area: Area, observed: AreaLoadStats, frame: ChartFrame): string {
  const { journal } = input
  const { axis } = frame
  const behind = `${frame.behind}${renderMissingDataHatching(journal, area, frame)}`
  const slices = observed.slices.map((slice) => ({ ...slice, atS: slice.atS + axis.fromS }))
  const rate = slices.map(({ atS, successRate }) => ({ atS, value: successRate }))
  const worst = Math.min(1, ...slices.flatMap(({ successRate }) => (successRate === null ? [] : [successRate])))
  const latency = (value: number | null): number | null =>
    value === null ? null : logScale(value, latencyTicks[0] ?? 1, latencyTicks.at(-1) ?? 1)
  const bound = (100 * (1 - logScale(journal.thresholds.p99Ms, 10, 10_000))).toFixed(1)
  const latencyLine = (kind: 'p50' | 'p99'): string => {
    const points = slices.map((slice) => ({ atS: slice.atS, value: latency(slice[`${kind}Ms`]) }))
    return `<path class="line ${kind}" d="${linePath(axis, points)}"/>`
  }
  const slowest = Math.max(0, ...slices.map(({ p99Ms }) => p99Ms ?? 0))
  return [
    panelRows({
      head: { text: `From ${area}`, more: areaText(input, area, observed) },
      isTall: false,
      ticks: percentTicks,
      body: `${gridPath(axis, [])}${behind}<path class="line rate" d="${linePath(axis, rate)}"/>`,
      label: `Success rate from ${area} over time: ${formatPercent(observed.all === 0 ? null : observed.ok / observed.all, 1)} overall, ${formatPercent(worst)} in the worst slice`,
    }),
    panelRows({
      head: null,
      isTall: true,
      ticks: latencyTicks.map((ms) => ({ at: latency(ms) ?? 0, text: ms < 1000 ? `${ms} ms` : `${ms / 1000} s` })),
      body: [
        gridPath(
          axis,
          latencyTicks.map((ms) => latency(ms) ?? 0),
        ),
        behind,
        `<path class="floor" d="M0 ${bound}H1000"/>`,
        latencyLine('p99'),
        latencyLine('p50'),
      ].join(''),
      label: `Latency of successful operations from ${area} over time, median and p99: the slowest slice has a p99 of ${formatMs(slowest)}`,
    }),
  ].join('\n')
}

function lagPanel(input: ReportInput, { axis, clock, behind }: ChartFrame): string {
  const { samples } = input
  const regions = regionsWithLag(input)
  if (regions.length === 0) return ''
  const level = (bytes: number): number => logScale(bytes, 100, 1e9)
  const lines = regions.map((region, index) => {
    const points = samples.map((sample) => {
      const bytes = lagBytes(sample, region)
      return { atS: clock.secondsOf(sample.atNs), value: bytes === null ? null : level(bytes) }
    })
    return `<path class="line lag-${index}" d="${linePath(
      axis,
      points.filter(({ atS }) => atS >= axis.fromS && atS <= axis.toS),
    )}"/>`
  })
  const max = regions.map((region) => {
    const observed = samples.flatMap((sample) => lagBytes(sample, region) ?? [])
    return observed.length === 0
      ? `${region} not observed as a standby`
      : `${region} at most ${formatBytes(greatest(observed))}`
  })
  return panelRows({
    head: { text: 'WAL lag', more: `bytes that a standby had not replayed yet: ${max.join(', ')}` },
    isTall: true,
    ticks: [
      { at: 0, text: '≤ 100 B' },
      ...lagTicks.map((bytes) => ({ at: level(bytes), text: formatBytes(bytes).replace('.0', '') })),
    ],
    body: `${gridPath(axis, lagTicks.map(level))}${behind}${lines.join('')}`,
    label: `WAL lag of each standby over time: ${max.join(', ')}`,
  })
}

function busyPanel({ samples }: ReportInput, { axis, clock, behind }: ChartFrame): string {
  const points = samples.map((sample) => ({ atS: clock.secondsOf(sample.atNs), value: sample.machine.cpuUtilization }))
  const inside = points.filter(({ atS }) => atS >= axis.fromS && atS <= axis.toS)
  const observed = inside.flatMap(({ value }) => value ?? [])
  if (observed.length === 0) return ''
  const mean = observed.reduce((sum, each) => sum + each, 0) / observed.length
  return panelRows({
    head: {
      text: 'Machine',
      more: `CPU utilization: ${formatPercent(mean)} on average, ${formatPercent(greatest(observed))} at most`,
    },
    isTall: false,
    ticks: percentTicks,
    body: `${gridPath(axis, [])}${behind}<path class="line lag-0" d="${linePath(axis, inside)}"/>`,
    label: `CPU utilization over time: ${formatPercent(mean)} on average`,
  })
}

function legend(journal: Journal, replicas: readonly string[]): string {
  const isMissing = Object.values(journal.collection).some((each) => each.missing > 0)
  return `<ul class="legend">${[
    legendLine('rate', 'success rate'),
    legendLine('p50', 'median latency'),
    legendLine('p99', 'p99 latency (the maximum, for intervals with fewer than 100 operations)'),
    legendItem('<path class="floor" d="M1 6H25"/>', `steady-state limit, p99 ${formatMs(journal.thresholds.p99Ms)}`),
    ...replicas.map((region, index) => legendLine(`lag-${index}`, `WAL lag of ${region}`)),
    ...backgroundLegend(journal, isMissing ? 'operations are missing: no data' : null),
  ].join('')}</ul>`
}

/** Empty if there was no load. */
export function renderLoadChart(input: ReportInput): string {
  const { journal, load } = input
  if (journal.loadNs === null) return ''
  const frame = frameOf(journal, journal.loadNs)
  const panels = areasOf(journal.topology).flatMap((area) => {
    const observed = load.areas.get(area)
    return observed === undefined ? [] : [areaPanels(input, area, observed, frame)]
  })
  return `<figure class="chart"><figcaption>Seconds from ${frame.clock.zero}. Latency is measured from each request’s scheduled time and shown on a logarithmic scale.</figcaption>
${legend(journal, regionsWithLag(input))}
${lanesOf(journal, frame)
  .map((lane) => laneRows(frame.axis, lane))
  .join('\n')}
${panels.join('\n')}
${lagPanel(input, frame)}
${busyPanel(input, frame)}
${ticksRow(frame.axis, 'seconds', String)}
</figure>`
}
