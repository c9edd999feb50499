// The requests and the latency of the whole drill, with its faults and commands marked.
import type { ComponentChild } from 'preact'
import '#report/html/browser/plot-element.ts'
import { colors, type Line, type Mark, plotView, type Range } from '#report/html/ui/plot.tsx'
import type { View } from './view.ts'

/** The time axis grows in steps, so that the plots stand still in between. */
const axisStepS = 30

export function Plots({ state: { series, faults, drill } }: View): ComponentChild {
  if (series.ok.length === 0)
    return (
      <p id="plots" class="card empty soft">
        Requests and latency appear here when the load starts.
      </p>
    )
  const stepS = series.stepMs / 1000
  const endS = series.ok.length * stepS
  const secondsOf = (ms: number | null): number => (ms === null ? endS : (ms - series.startMs) / 1000)
  function lineOf(label: string, color: string, values: readonly (number | null)[]): Line {
    // Give each value a point at both ends of its interval. With only one, a value before a gap would be invisible.
    const points = values.flatMap((value, index) => [index, index + 0.99].map((step) => [step * stepS, value] as const))
    return { label, color, points, isStepped: true, isFilled: true }
  }
  const commands = drill?.steps.filter(({ kind, startedMs }) => kind === 'action' && startedMs !== null) ?? []
  const marks: Mark[] = [
    ...faults.map(({ title, sinceMs }) => ({ x: secondsOf(sinceMs), label: title, color: colors.red })),
    ...commands.map(({ title, startedMs }) => ({ x: secondsOf(startedMs), label: title, color: colors.blue })),
  ]
  const shared = {
    range: [0, axisStepS * Math.ceil(endS / axisStepS)],
    shaded: faults.map(({ sinceMs, endedMs }): Range => [secondsOf(sinceMs), secondsOf(endedMs)]),
    isLive: true,
  } as const
  return (
    <section id="plots" class="card" aria-label="Requests and latency">
      {plotView({
        ...shared,
        title: 'Requests per second',
        lines: [lineOf('successful', colors.green, series.ok), lineOf('failed', colors.red, series.failed)],
        marks,
      })}
      {plotView({
        ...shared,
        title: 'Latency in ms',
        lines: [lineOf('p99', colors.violet, series.p99Ms), lineOf('median', colors.blue, series.p50Ms)],
        marks: marks.map((mark) => ({ ...mark, label: '' })),
      })}
    </section>
  )
}
