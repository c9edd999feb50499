// The timeline: marks, the chart of requests and the lanes, on one time axis. It needs no script; browser/timeline.tsx
// adds zooming, logs and plots. All times are in seconds from the report's time origin.
import type { ComponentChild } from 'preact'
import { countRequests, type RequestCounts } from '../../content/request-counts.ts'
import { fractionOf, placement, ticksOf } from './axis.ts'
import { estimateWidthPx, type Label, labelsView } from './labels.tsx'
import type { Plot, Range } from './plot.tsx'
import { requestChartView } from './request-chart.tsx'

export type Bar = Label

export interface Lane {
  readonly name: string
  readonly bars: readonly Bar[]
}

/** A log line or an event. The text is untrusted. */
export type Entry = readonly [atS: number, service: string, text: string]

/** An area's unsuccessful reads or writes with the same reason, apart from numbers and addresses. */
export interface ErrorSeries {
  readonly area: string
  readonly kind: string
  readonly reason: string
  readonly counts: readonly (readonly [atS: number, count: number])[]
}

export interface TimelineData {
  /** Name of the time origin. */
  readonly zero: string
  readonly whole: Range
  /** The worst outage with a margin; null if there was none. */
  readonly outage: Range | null
  /** The range that is shown first. */
  readonly opening: Range
  readonly requests: RequestCounts
  readonly marks: readonly Label[]
  readonly faults: readonly Bar[]
  readonly phases: readonly Bar[]
  /** The lanes, the most important first. */
  readonly lanes: readonly Lane[]
  readonly plots: readonly Plot[]
  readonly errors: readonly ErrorSeries[]
  /** In chronological order. */
  readonly entries: readonly Entry[]
  /** Sentences that state which entries are missing. */
  readonly omissions: readonly string[]
}

/** The width of the timeline's track in print, in pixels. It is also used if scripts are disabled. */
export const printedTrackPx = 460
/** Lanes beyond this number are folded, to leave room for the cause and the fix on the first screen. */
const maxLanes = 9
/** A bar's text is truncated only if the bar is at least this wide. A narrower bar shows all of its text or none. */
const minTruncatedPx = 160

function rowView(kind: string, name: string, content: ComponentChild): ComponentChild {
  return (
    <div class={`row ${kind}`}>
      <span title={name}>{name}</span>
      <div class="track">{content}</div>
    </div>
  )
}

function barView({ range, kind, text }: Bar, view: Range, trackPx: number): ComponentChild {
  const widthPx = trackPx * (fractionOf(range[1], view) - fractionOf(range[0], view))
  const title = `${text || kind}: ${[...new Set(range)].join(' s to ')} s`
  return (
    <div class={`bar ${kind}`} style={placement(range, view)} title={title}>
      {widthPx >= Math.min(estimateWidthPx(text), minTruncatedPx) && text}
    </div>
  )
}

function foldedLanes(rows: readonly ComponentChild[]): ComponentChild {
  if (rows.length <= maxLanes + 1) return rows
  return [
    rows.slice(0, maxLanes),
    <details class="fold">
      <summary class="soft more">{`${rows.length - maxLanes} more lanes`}</summary>
      {rows.slice(maxLanes)}
    </details>,
  ]
}

function legendView({ requests, lanes, zero }: TimelineData, view: Range): ComponentChild {
  const { ok, slow, failed } = countRequests(requests, view)
  const has = (prefix: string): boolean => lanes.some(({ bars }) => bars.some(({ kind }) => kind.startsWith(prefix)))
  const key = (kind: string, text: string): ComponentChild => (
    <span>
      <i class={kind} />
      {text}
    </span>
  )
  return (
    <figcaption>
      {key('ok', `${ok} succeeded`)}
      {key('slow', `${slow} slow`)}
      {key('failed', `${failed} failed`)}
      {has('logged') && key('logged', 'new error in the log')}
      {has('quoted') && key('quoted', 'quoted in the diagnosis')}
      <span>{`By start time, from ${zero}${has('reads') && has('writes') ? '; writes above reads' : ''}`}</span>
    </figcaption>
  )
}

/** @param selection the range that is being dragged */
export function timelineView(
  data: TimelineData,
  view: Range,
  trackPx = printedTrackPx,
  selection?: Range,
): ComponentChild {
  const isVisible = ({ range }: Bar): boolean => range[1] >= view[0] && range[0] <= view[1]
  const barsView = (bars: readonly Bar[], roomPx = 0) => bars.filter(isVisible).map((bar) => barView(bar, view, roomPx))
  const lanes = data.lanes
    .filter(({ bars }) => bars.some(isVisible))
    .map(({ name, bars }) => rowView('lane', name, barsView(bars, trackPx)))
  const ticks = ticksOf(view, Math.max(4, trackPx / 70))
    .filter((atS) => trackPx * (1 - fractionOf(atS, view)) > 30)
    .map((atS) => <span class="tick" style={placement([atS, atS], view)}>{`${atS} s`}</span>)
  const phases = data.phases.filter(({ range }) => fractionOf(range[1], view) - fractionOf(range[0], view) > 0.015)
  return (
    <figure>
      <div class="lanes">
        {rowView('marks', '', labelsView(data.marks.filter(isVisible), view, trackPx))}
        {rowView('chart', 'Requests per second', [barsView(data.faults), requestChartView(data.requests, view)])}
        {rowView('axis', '', ticks)}
        {phases.length > 0 && rowView('phases', 'Outage', [barsView(data.phases), labelsView(phases, view, trackPx)])}
        {foldedLanes(lanes)}
        <div class="overlay">{selection && <div style={placement(selection, view)} />}</div>
      </div>
      {legendView(data, view)}
    </figure>
  )
}

/** Escapes `<`, so that no text can end the script element. */
export const inlineJson = (value: unknown): string => JSON.stringify(value).replaceAll('<', '\\u003c')
