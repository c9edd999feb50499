// Chart primitives. Plots are SVG and stretch with the page, while labels are HTML and keep their size.
import { escapeMarkup } from './escape.ts'

/** Time range in seconds, relative to the report's time origin. */
export interface Axis {
  readonly fromS: number
  readonly toS: number
}

export interface Bar {
  readonly fromS: number
  readonly toS: number
  readonly kind: 'epoch' | 'fault' | 'background' | 'command' | 'incident' | 'missing'
  readonly text: string
  /** Additional text, hidden on narrow screens. */
  readonly more?: string
}

export interface Lane {
  readonly name: string
  readonly bars: readonly Bar[]
}

export interface Panel {
  /** Heading; null to continue the previous panel. */
  readonly head: { readonly text: string; readonly more: string } | null
  readonly isTall: boolean
  /** `at`: 0 is the bottom, 1 the top. */
  readonly ticks: readonly { readonly at: number; readonly text: string }[]
  /** SVG in a box of 1000 by 100. */
  readonly body: string
  /** Text alternative for screen readers. */
  readonly label: string
}

export interface Point {
  readonly atS: number
  /** 0 is the bottom, 1 the top; null ends the line. */
  readonly value: number | null
}

const width = 1000
const height = 100

export function xOf(axis: Axis, atS: number): number {
  const extent = (Math.min(Math.max(atS, axis.fromS), axis.toS) - axis.fromS) / Math.max(1e-9, axis.toS - axis.fromS)
  return extent * width
}

export function linePath(axis: Axis, points: readonly Point[]): string {
  const commands = points.map(({ atS, value }, index) => {
    if (value === null) return ''
    const pen = points[index - 1]?.value == null ? 'M' : 'L'
    return `${pen}${xOf(axis, atS).toFixed(1)} ${(height * (1 - value)).toFixed(1)}`
  })
  return commands.join('')
}

/** Returns evenly spaced ticks. Narrow screens hide the minor ones, keeping every third tick. */
export function timeTicks({ fromS, toS }: Axis): readonly { readonly atS: number; readonly isMinor: boolean }[] {
  const steps = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200]
  const step = steps.find((each) => (toS - fromS) / each <= 12) ?? 14_400
  const first = Math.ceil(fromS / step - 1e-9)
  const last = Math.floor(toS / step + 1e-9)
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => {
    const number = first + index
    return { atS: Number((number * step).toFixed(3)), isMinor: Math.abs(number) % 3 !== 0 }
  })
}

function percentOf(axis: Axis, atS: number): string {
  return `${(xOf(axis, atS) / 10).toFixed(2)}%`
}

export function ticksRow(axis: Axis, name: string, unit: (atS: number) => string): string {
  const ticks = timeTicks(axis).map(
    ({ atS, isMinor }) =>
      `<span${isMinor ? ' class="minor"' : ''} style="left:${percentOf(axis, atS)}">${escapeMarkup(unit(atS))}</span>`,
  )
  return `<div class="row" aria-hidden="true"><div class="name xname">${escapeMarkup(name)}</div><div class="track xticks">${ticks.join('')}</div></div>`
}

/** Diagonal hatching between two x coordinates, used to mark missing data. */
export function hatchPath(fromX: number, toX: number): string {
  const slant = 12
  const step = 16
  const first = Math.floor((fromX - slant) / step) * step
  const strokes = Array.from({ length: Math.ceil((toX - first) / step) }, (_, index) => first + index * step)
  return strokes
    .flatMap((x) => {
      const left = Math.max(x, fromX)
      const right = Math.min(x + slant, toX)
      const level = (at: number): string => (height * (1 - (at - x) / slant)).toFixed(1)
      return left < right ? [`M${left.toFixed(1)} ${level(left)}L${right.toFixed(1)} ${level(right)}`] : []
    })
    .join('')
}

export function gridPath(axis: Axis, levels: readonly number[]): string {
  const across = levels.map((at) => `M0 ${(height * (1 - at)).toFixed(1)}H${width}`)
  const down = timeTicks(axis).map(({ atS }) => `M${xOf(axis, atS).toFixed(1)} 0V${height}`)
  return `<path class="grid" d="${[...across, ...down].join('')}"/>`
}

/** Bars of these kinds share one row. Labels that do not fit appear only as tooltips. */
const sharing: ReadonlySet<Bar['kind']> = new Set(['epoch', 'missing'])

/** Places the label beside the bar if it does not fit inside. */
function barHtml(axis: Axis, { fromS, toS, kind, text, more }: Bar): string {
  const left = xOf(axis, fromS) / 10
  const extent = xOf(axis, toS) / 10 - left
  const label = `${escapeMarkup(text)}${more === undefined ? '' : `<span class="wide"> ${escapeMarkup(more)}</span>`}`
  const title = escapeMarkup([text, more].filter((each) => each !== undefined).join(' '))
  const place = `left:${left.toFixed(2)}%;width:${extent.toFixed(2)}%`
  if (extent >= 9 && kind !== 'command')
    return `<div class="bar ${kind}" style="${place}" title="${title}">${label}</div>`
  if (sharing.has(kind)) return `<div class="bar thin ${kind}" style="${place}" title="${title}"></div>`
  const beside = left + extent < 60 ? `left:${(left + extent).toFixed(2)}%` : `right:${(100 - left).toFixed(2)}%`
  return `<div class="bar thin ${kind}" style="${place}" title="${title}"></div><span class="beside" style="${beside}">${label}</span>`
}

export function laneRows(axis: Axis, { name, bars }: Lane): string {
  // Bars that overlap get lines of their own.
  const lines: Bar[][] = []
  for (const bar of bars) {
    const free = sharing.has(bar.kind) ? lines[0] : undefined
    if (free === undefined) lines.push([bar])
    else free.push(bar)
  }
  return lines
    .map(
      (line, index) =>
        `<div class="row lane"><div class="name">${index === 0 ? escapeMarkup(name) : ''}</div><div class="track">${line.map((bar) => barHtml(axis, bar)).join('')}</div></div>`,
    )
    .join('\n')
}

export function panelRows({ head, isTall, ticks, body, label }: Panel): string {
  const heading =
    head === null
      ? ''
      : `<div class="row"><div></div><div class="head">${escapeMarkup(head.text)} <small>${escapeMarkup(head.more)}</small></div></div>`
  const axis = ticks.map(
    ({ at, text }) => `<span style="top:${((1 - at) * 100).toFixed(1)}%">${escapeMarkup(text)}</span>`,
  )
  return `${heading}
<div class="row panel"><div class="name" aria-hidden="true">${axis.join('')}</div><div class="track ${isTall ? 'tall' : 'low'}"><svg viewBox="0 0 ${width} ${height}" preserveAspectRatio="none" role="img" aria-label="${escapeMarkup(label)}">${body}</svg></div></div>`
}

/** @param shape SVG in a box of 26 by 12 */
export function legendItem(shape: string, text: string): string {
  return `<li><svg viewBox="0 0 26 12" aria-hidden="true">${shape}</svg>${escapeMarkup(text)}</li>`
}

export function legendLine(kind: string, text: string): string {
  return legendItem(`<path class="line ${kind}" d="M1 6H25"/>`, text)
}
