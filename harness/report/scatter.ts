// Plots a value against a duration as SVG. Labels are placed in a column beside the plot so that they never overlap.
import type { Distribution } from './distribution.ts'
import { escapeMarkup } from './escape.ts'

export interface Point {
  readonly label: string
  readonly value: number
  readonly ms: Distribution
}

export interface Axes {
  readonly xTitle: string
  readonly yTitle: string
  /** Shorter times are clamped to this value, because a logarithmic axis has no zero. */
  readonly minMs: number
}

const width = 860
const height = 400
/** The right margin excludes the width of the longest label. */
const margin = { left: 38, right: 18, top: 28, bottom: 44 }
const letterWidth = 7
const labelHeight = 18

export const scatterStyle = `
.scatter { display: block; width: 100%; height: auto; margin-bottom: .75rem } .scatter text { font-size: 12px; fill: var(--soft) } .scatter .label { fill: currentColor; font-weight: 600 }
.scatter circle { fill: currentColor; stroke: var(--card) } .whisker { stroke: currentColor; stroke-width: 1.7; fill: none } .leader { stroke: currentColor; stroke-opacity: .55; stroke-dasharray: 1 3; fill: none }`

/** One colour per point, because two points can nearly coincide. */
const colours = ['teal', 'doubt', 'bad', 'blue', 'violet', 'good']

/** Shifts ascending y positions so that labels are at least one line apart and none is below `lowest`. */
function spaceLabels(wanted: readonly number[], lowest: number): readonly number[] {
  const pushed: number[] = []
  for (const each of wanted) pushed.push(Math.max(each, (pushed.at(-1) ?? Number.NEGATIVE_INFINITY) + labelHeight))
  return pushed.map((each, index) => Math.min(each, lowest - (pushed.length - 1 - index) * labelHeight))
}

/** Returns round tick values from 0 to just above the highest value. */
function valueTicks(maxValue: number): readonly number[] {
  const rough = (maxValue || 1) / 5
  const unit = 10 ** Math.floor(Math.log10(rough))
  const step = unit * ([1, 2, 5].find((each) => each * unit >= rough) ?? 10)
  return Array.from({ length: Math.floor(maxValue / step) + 2 }, (_, index) => Number((index * step).toPrecision(6)))
}

/** Returns at least two powers of ten that span all whiskers. */
function timeTicks(points: readonly Point[], minMs: number): readonly number[] {
  const powers = points.flatMap(({ ms }) => [ms.min, ms.max]).map((ms) => Math.log10(Math.max(ms, minMs)))
  const first = Math.floor(Math.min(...powers))
  const last = Math.max(first + 1, Math.ceil(Math.max(...powers)))
  return Array.from({ length: last - first + 1 }, (_, index) => 10 ** (first + index))
}

const rounded = (value: number): number => Math.round(value * 10) / 10

/** @param points must not be empty */
export function renderScatterPlot(points: readonly Point[], { xTitle, yTitle, minMs }: Axes): string {
  const labelWidth = letterWidth * Math.max(...points.map(({ label }) => label.length))
  const [right, bottom] = [width - margin.right - labelWidth, height - margin.bottom]
  const times = timeTicks(points, minMs)
  const values = valueTicks(Math.max(...points.map(({ value }) => value)))
  const xOf = (ms: number): number => {
    const share = Math.log10(Math.max(ms, minMs) / Math.min(...times)) / (times.length - 1)
    return rounded(margin.left + share * (right - margin.left))
  }
  const yOf = (value: number): number => rounded(bottom - (value / Math.max(...values)) * (bottom - margin.top))
  const text = (x: number, y: number, anchor: string, content: string): string =>
    `<text x="${x}" y="${y}" text-anchor="${anchor}">${escapeMarkup(content)}</text>`
  const between = times.slice(0, -1).flatMap((ms) => [2 * ms, 5 * ms])
  const hasRoom = (right - margin.left) / (times.length - 1) > 150
  const axes = [
    ...[...times, ...between].map((ms) => `<path class="grid" d="M${xOf(ms)} ${margin.top}V${bottom}"/>`),
    ...[...times, ...(hasRoom ? between : [])].map((ms) =>
      text(xOf(ms), bottom + 18, 'middle', ms < 1000 ? `${ms} ms` : `${ms / 1000} s`),
    ),
    ...values.map((value) => `<path class="grid" d="M${margin.left} ${yOf(value)}H${right}"/>`),
    ...values.map((value) =>
      text(margin.left - 8, yOf(value) + 4, 'end', value >= 1000 ? `${value / 1000}k` : String(value)),
    ),
    text(0, 12, 'start', yTitle),
    text((margin.left + right) / 2, height - 6, 'middle', `${xTitle} (log scale)`),
  ]
  const sorted = points
    .map((point, index) => ({ ...point, colour: colours[index % colours.length] }))
    .toSorted((one, other) => other.value - one.value)
  const heights = spaceLabels(
    sorted.map(({ value }) => yOf(value)),
    bottom,
  )
  const marks = sorted.map(({ label, value, ms, colour }, index) => {
    const [y, from, to] = [yOf(value), xOf(ms.min), xOf(ms.max)]
    const labelY = rounded(heights[index] ?? y)
    return [
      `<g style="color: var(--${colour})"><path class="leader" d="M${to} ${y}H${right}L${right + 10} ${labelY}"/>`,
      `<path class="whisker" d="M${from} ${y - 5}v10m0 -5H${to}m0 -5v10"/>`,
      `<circle cx="${xOf(ms.median)}" cy="${y}" r="4.5"/>`,
      `<text class="label" x="${right + 13}" y="${rounded(labelY + 4)}">${escapeMarkup(label)}</text></g>`,
    ].join('')
  })
  return `<svg class="scatter" viewBox="0 0 ${width} ${height}" role="img" aria-label="${escapeMarkup(`${yTitle} against ${xTitle}`)}; the table has the same data">${[...axes, ...marks].join('\n')}</svg>`
}
