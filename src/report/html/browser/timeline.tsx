// A timeline with a selectable time range.
import { type ComponentChild, render } from 'preact'
import { useState } from 'preact/hooks'
import { plotView, type Range } from '../ui/plot.tsx'
import { printedTrackPx, type TimelineData, timelineView } from '../ui/timeline.tsx'
import { errorsView, Logs } from './lists.tsx'

interface Selection {
  readonly data: TimelineData
  readonly view: Range
  readonly select: (range: Range) => void
}

function SelectableLanes({ data, view, select, trackPx }: Selection & { readonly trackPx: number }): ComponentChild {
  const [drag, setDrag] = useState<Range | null>(null)
  const lengthS = view[1] - view[0]
  const timeOf = ({ clientX, currentTarget }: PointerEvent): number => {
    const { left, width } = (currentTarget as Element).querySelector('.overlay')!.getBoundingClientRect()
    return view[0] + lengthS * Math.min(1, Math.max(0, (clientX - left) / width))
  }
  const ordered = (range: Range): Range => [Math.min(...range), Math.max(...range)]
  const handlers = {
    onPointerDown(event: PointerEvent) {
      if (event.button !== 0 || (event.target as Element).closest('summary')) return
      const element = event.currentTarget as Element
      element.setPointerCapture(event.pointerId)
      setDrag([timeOf(event), timeOf(event)])
    },
    onPointerMove: (event: PointerEvent) => drag && setDrag([drag[0], timeOf(event)]),
    onPointerCancel: () => setDrag(null),
    onPointerUp() {
      // A movement of less than 1/200 of the visible range counts as a click, and selects nothing.
      if (drag && Math.abs(drag[1] - drag[0]) > lengthS / 200) select(ordered(drag))
      setDrag(null)
    },
  }
  return (
    <div class="selectable" {...handlers}>
      {timelineView(data, view, trackPx, drag ? ordered(drag) : undefined)}
    </div>
  )
}

function controlsView({ data, view: [from, to], select }: Selection): ComponentChild {
  const lengthS = to - from
  const field = (label: string, value: number, rangeWith: (value: number) => Range): ComponentChild => {
    const onChange = ({ target }: Event): void => select(rangeWith((target as HTMLInputElement).valueAsNumber))
    return (
      <label>
        {label}
        <input type="number" step="any" value={value} onChange={onChange} />
      </label>
    )
  }
  const button = (label: string, range: Range): ComponentChild => <button onClick={() => select(range)}>{label}</button>
  return (
    <div class="controls">
      <span class="soft">Drag to zoom and to filter the logs.</span>
      {field('From (s)', from, (value) => [value, value < to ? to : value + lengthS])}
      {field('To (s)', to, (value) => [value > from ? from : value - lengthS, value])}
      {button('Zoom out', [from - lengthS / 2, to + lengthS / 2])}
      {data.outage && button('Outage', data.outage)}
      {button('Whole drill', data.whole)}
    </div>
  )
}

/**
 * Mounts the chart and the evidence (errors, logs and plots), which share one time range. They are separate elements,
 * because the page shows the diagnosis and the fix between them.
 */
export function mountTimeline(data: TimelineData, chart: Element, evidence: Element): void {
  let view = data.opening
  const measureTrack = (): number => chart.querySelector('.overlay')?.clientWidth || printedTrackPx
  function draw(trackPx = measureTrack()): void {
    const selection = { data, view, select }
    render([controlsView(selection), <SelectableLanes {...selection} trackPx={trackPx} />], chart)
    const plots = <div class="plots">{data.plots.map((plot) => plotView(plot))}</div>
    render([errorsView(data, view), <Logs data={data} view={view} />, plots], evidence)
  }
  function select([from, to]: Range): void {
    if (to - from > 0.002) view = [Number(from.toFixed(3)), Number(to.toFixed(3))]
    draw()
  }
  chart.replaceChildren()
  evidence.replaceChildren()
  // Draw twice, because the width of the timeline's track can be measured only after it has been drawn.
  draw(printedTrackPx)
  draw()
  for (const event of ['resize', 'hashchange', 'afterprint'])
    addEventListener(event, () => chart.checkVisibility() && draw())
  addEventListener('beforeprint', () => draw(printedTrackPx))
}
