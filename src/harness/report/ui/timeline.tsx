// The timeline's data and its lanes, which need no script. browser/timeline.tsx adds zooming, logs and plots.
// All times are in seconds from the report's time origin.
import type { ComponentChild } from 'preact'
import type { Plot, Range } from './plot.tsx'

export interface Bar {
  readonly range: Range
  /** CSS classes. */
  readonly kind: string
  readonly text: string
}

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
  readonly lanes: readonly Lane[]
  readonly plots: readonly Plot[]
  readonly errors: readonly ErrorSeries[]
  /** In chronological order. */
  readonly entries: readonly Entry[]
  /** Sentences that state which entries are missing. */
  readonly omissions: readonly string[]
}

/** Returns the CSS that places the visible part of a period in a track that shows `view`. */
export function placement([from, to]: Range, view: Range): string {
  const percent = (atS: number): number => 100 * Math.min(1, Math.max(0, (atS - view[0]) / (view[1] - view[0])))
  return `left:${percent(from).toFixed(2)}%;width:${(percent(to) - percent(from)).toFixed(2)}%`
}

function ticksOf([from, to]: Range): number[] {
  const minStep = (to - from) / 10
  const unit = 10 ** Math.floor(Math.log10(minStep))
  const step = unit * ([1, 2, 5].find((factor) => factor * unit >= minStep) ?? 10)
  const first = Math.ceil(from / step)
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, index) => (first + index) * step)
}

/** @param overlay covers the tracks */
export function lanesView({ lanes, zero }: TimelineData, view: Range, overlay?: ComponentChild): ComponentChild {
  const rowView = (name: string, content: ComponentChild): ComponentChild => (
    <div class="lane">
      <span title={name}>{name}</span>
      <div class="track">{content}</div>
    </div>
  )
  const barView = ({ range, kind, text }: Bar): ComponentChild => {
    const title = `${text || kind}: ${range[0]} s to ${range[1]} s`
    return (
      <div class={`bar ${kind}`} style={placement(range, view)} title={title}>
        {text}
      </div>
    )
  }
  const rows = lanes.map(({ name, bars }) => {
    const visible = bars.filter(({ range }) => range[1] >= view[0] && range[0] <= view[1])
    return visible.length > 0 && rowView(name, visible.map(barView))
  })
  const ticks = ticksOf(view).map((atS) => (
    <span class="tick" style={placement([atS, atS], view)}>{`${Number(atS.toFixed(4))} s`}</span>
  ))
  const keys = ['ok', 'slow', 'mixed', 'failed'].map((state) => [<i class={state} />, state])
  const hasReads = lanes.some(({ bars }) => bars.some(({ kind }) => kind.startsWith('reads')))
  const caption = `Seconds from ${zero}. Requests by scheduled time${hasReads ? ', writes above reads' : ''}:`
  return (
    <figure>
      <div class="lanes">
        {rowView('', ticks)}
        {rows}
        {overlay}
      </div>
      <figcaption>
        {caption}
        {keys}
      </figcaption>
    </figure>
  )
}

/** Escapes `<`, so that no text can end the script element. */
export const inlineJson = (value: unknown): string => JSON.stringify(value).replaceAll('<', '\\u003c')

export function timelineView(data: TimelineData): ComponentChild {
  return (
    <section id="timeline" class="card timeline" aria-label="Timeline">
      <h2>Timeline</h2>
      {lanesView(data, data.outage ?? data.whole)}
      <p class="soft">Enable scripts for zooming, plots and logs, or read logs.ndjson and timeline.ndjson.</p>
      <script type="application/json" dangerouslySetInnerHTML={{ __html: inlineJson(data) }} />
    </section>
  )
}
