// Charts offered and served throughput above each region's size, for patterns with scaled-down standby regions.
import { areasOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { formatMs } from '#protocol/values.ts'
import { gridPath, hatchPath, laneRows, legendLine, linePath, panelRows, ticksRow, xOf } from '#harness/report/chart.ts'
import { backgroundLegend, type ChartFrame, frameOf, renderMissingDataHatching } from '#harness/report/chart-frame.ts'
import { lanesOf } from '#harness/report/chart-lanes.ts'
import { escapeMarkup } from '#harness/report/escape.ts'
import type { ReportInput } from '#harness/report/report-input.ts'
import type { Journal } from '#protocol/journal.ts'
import { defaultPattern, type PatternName, patternNames } from '#services/shared/reference/patterns/patterns.ts'
import { hasStandbySize } from '../control/sizes.ts'
import { describeTimeToFullSize, type RegionSize, regionSizesOf } from './region-sizes.ts'

const levels = { standby: 0.1, refused: 0.1, ordered: 0.5, full: 0.9, unknown: null } satisfies Record<
  RegionSize,
  number | null
>
const ticked = ['standby', 'ordered', 'full'] as const

/** Returns an axis maximum above the value, chosen so that the midpoint is also a round number. */
function topAbove(max: number): number {
  const step = 2 * 10 ** Math.max(0, Math.floor(Math.log10(max / 2)))
  return (Math.floor(max / step) + 1) * step
}

function servedPanel({ journal, load }: ReportInput, frame: ChartFrame): string {
  const { axis } = frame
  const top = topAbove(Math.max(1, ...load.throughput.map(({ perSecond }) => perSecond?.offered ?? 0)))
  const line = (kind: 'offered' | 'served'): string => {
    const points = load.throughput.flatMap(({ fromS, toS, perSecond }) =>
      [fromS, toS].map((atS) => ({ atS: atS + axis.fromS, value: perSecond === null ? null : perSecond[kind] / top })),
    )
    return `<path class="line ${kind}" d="${linePath(axis, points)}"/>`
  }
  const missing = areasOf(journal.topology).map((area) => renderMissingDataHatching(journal, area, frame))
  return panelRows({
    head: { text: 'Operations per second', more: 'all client areas, by scheduled time' },
    isTall: true,
    ticks: [0, 0.5, 1].map((at) => ({ at, text: `${top * at}/s` })),
    body: `${gridPath(axis, [0.5, 1])}${frame.behind}${missing.join('')}${line('offered')}${line('served')}`,
    label: 'Operations offered per second, and those served in time, over time',
  })
}

function sizePanel(
  { journal, events }: ReportInput,
  region: Region,
  fromNs: string,
  { axis, clock, behind }: ChartFrame,
): string {
  const changes = regionSizesOf(journal, events, region, fromNs)
    .map(({ atNs, size }) => ({ fromS: clock.secondsOf(atNs), size }))
    .filter(({ fromS }) => fromS < axis.toS)
  const spans = changes.map((each, index) => ({ ...each, toS: changes[index + 1]?.fromS ?? axis.toS }))
  const points = spans.flatMap(({ fromS, toS, size }) => [fromS, toS].map((atS) => ({ atS, value: levels[size] })))
  const marks = spans.map(({ fromS, toS, size }) => {
    if (size === 'unknown') return `<path class="hatch" d="${hatchPath(xOf(axis, fromS), xOf(axis, toS))}"/>`
    if (size !== 'refused') return ''
    return `<path class="line refused" d="${linePath(
      axis,
      [fromS, toS].map((atS) => ({ atS, value: levels.refused })),
    )}"/>`
  })
  const description = spans
    .map(({ fromS, size }, index) => (index === 0 ? size : `${size} from ${formatMs(fromS * 1000)}`))
    .join(', ')
  return panelRows({
    head: { text: `Size of ${region}`, more: spans.map(({ size }) => size).join(', then ') },
    isTall: false,
    ticks: ticked.map((size) => ({ at: levels[size], text: size })),
    body: `${gridPath(axis, [])}${behind}<path class="line size" d="${linePath(axis, points)}"/>${marks.join('')}`,
    label: `Size of region ${region} over time: ${description}`,
  })
}

/** Returns an empty string if there was no load or the pattern never scales regions. */
export function renderCapacityChart(input: ReportInput): string {
  const { journal, events, load } = input
  const { loadNs, topology, thresholds } = journal
  if (loadNs === null || !hasStandbySize({ pattern: patternOf(journal) })) return ''
  const frame = frameOf(journal, loadNs)
  const sizes = new Set(
    topology.regions.flatMap((region) => regionSizesOf(journal, events, region, loadNs.from)).map(({ size }) => size),
  )
  const unknown = [
    ...(load.throughput.some(({ perSecond }) => perSecond === null) ? ['operations are missing'] : []),
    ...(sizes.has('unknown') ? ['the size is not recorded, as when a switchover or failback scales a region'] : []),
  ]
  const legend = [
    legendLine('offered', 'offered'),
    legendLine('served', `served in time: succeeded within ${formatMs(thresholds.p99Ms)}`),
    legendLine('size', 'size of a region'),
    ...(sizes.has('refused') ? [legendLine('refused', 'scale-up request rejected')] : []),
    ...backgroundLegend(journal, unknown.length === 0 ? null : `unknown: ${unknown.join(', or ')}`),
  ]
  return `<p>${escapeMarkup(describeTimeToFullSize(journal, events, loadNs.from).join(' '))}</p>
<figure class="chart"><figcaption>Seconds from ${frame.clock.zero}. Size changes are shown when the provisioner reported them to a controller. A failed region is shown at its last size.</figcaption>
<ul class="legend">${legend.join('')}</ul>
${lanesOf(journal, frame)
  .map((lane) => laneRows(frame.axis, lane))
  .join('\n')}
${servedPanel(input, frame)}
${topology.regions.map((region) => sizePanel(input, region, loadNs.from, frame)).join('\n')}
${ticksRow(frame.axis, 'seconds', String)}
</figure>`
}

/** The journal schema does not validate the pattern name, so fall back to the default. */
export function patternOf({ topology }: Journal): PatternName {
  return patternNames.find((each) => 'pattern' in topology && each === topology.pattern) ?? defaultPattern
}
