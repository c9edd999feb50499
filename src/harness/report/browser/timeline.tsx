// A timeline with a selectable time range.
import type { ComponentChild } from 'preact'
import { useState } from 'preact/hooks'
import { plotView, type Range } from '../ui/plot.tsx'
import { lanesView, placement, type TimelineData } from '../ui/timeline.tsx'
import { errorsView, Logs } from './lists.tsx'

interface Selection {
  readonly data: TimelineData
  readonly view: Range
  readonly select: (range: Range) => void
}

function SelectableLanes({ data, view, select }: Selection): ComponentChild {
  const [drag, setDrag] = useState<Range | null>(null)
  const lengthS = view[1] - view[0]
  const timeOf = ({ clientX, currentTarget }: PointerEvent): number => {
    const { left, width } = (currentTarget as Element).querySelector('.overlay')!.getBoundingClientRect()
    return view[0] + lengthS * Math.min(1, Math.max(0, (clientX - left) / width))
  }
  const ordered = (range: Range): Range => [Math.min(...range), Math.max(...range)]
  const handlers = {
    onPointerDown(event: PointerEvent) {
      if (event.button !== 0) return
      const element = event.currentTarget as Element
      element.setPointerCapture(event.pointerId)
      setDrag([timeOf(event), timeOf(event)])
    },
    onPointerMove: (event: PointerEvent) => drag && setDrag([drag[0], timeOf(event)]),
    onPointerCancel: () => setDrag(null),
    onPointerUp() {
      // A shorter movement is a click.
      if (drag && Math.abs(drag[1] - drag[0]) > lengthS / 200) select(ordered(drag))
      setDrag(null)
    },
  }
  const overlay = <div class="overlay">{drag && <div style={placement(ordered(drag), view)} />}</div>
  return (
    <div class="selectable" {...handlers}>
      {lanesView(data, view, overlay)}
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
      <h2>Timeline</h2>
      <span class="soft">Drag across the lanes to zoom and to filter the errors and logs.</span>
      {field('From (s)', from, (value) => [value, value < to ? to : value + lengthS])}
      {field('To (s)', to, (value) => [value > from ? from : value - lengthS, value])}
      {button('Zoom out', [from - lengthS / 2, to + lengthS / 2])}
      {data.outage && button('Outage', data.outage)}
      {button('Whole drill', data.whole)}
    </div>
  )
}

export function Timeline({ data }: { readonly data: TimelineData }): ComponentChild {
  const [view, setView] = useState(data.outage ?? data.whole)
  const select = ([from, to]: Range): void => {
    if (to - from > 0.002) setView([Number(from.toFixed(3)), Number(to.toFixed(3))])
  }
  const plots = data.plots.map((plot) => plotView({ ...plot, range: view }))
  return (
    <>
      {controlsView({ data, view, select })}
      <SelectableLanes data={data} view={view} select={select} />
      {errorsView(data, view)}
      <Logs data={data} view={view} />
      <div class="plots">{plots}</div>
    </>
  )
}
