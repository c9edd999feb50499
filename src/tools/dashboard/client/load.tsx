// Per-second charts of each client area's load and errors, with fault periods shaded.
import type { ComponentChild } from 'preact'
import '#harness/report/browser/plot-element.ts'
import { colors, type Line, plotView } from '#harness/report/ui/plot.tsx'
import { formatMs, formatRatio } from '../model/format.ts'
import type { AreaState, DashboardState, LoadState } from '../model/state.ts'
import { metricView } from './panels.tsx'

export function loadView(state: DashboardState): readonly ComponentChild[] {
  return [
    <h2 id="load-title">Load by area</h2>,
    <div class="charts">{Object.entries(state.areas).map(([area, each]) => areaChart(state, area, each))}</div>,
  ]
}

function areaChart(state: DashboardState, area: string, each: AreaState): ComponentChild {
  const { load, steering } = each
  const where = steering?.summary ?? ''
  const metrics =
    load === null || !load.running
      ? [<p class="soft">no load</p>]
      : [
          <dl class="metrics">
            {metricView('ok', formatRatio(load.successShare), (load.successShare ?? 1) < 0.999)}
            {metricView('per s', load.perSecond.toFixed(0), false)}
            {metricView('median', formatMs(load.latencyMs), false)}
          </dl>,
        ]
  return (
    <article key={area} class="chart" data-area={area}>
      <h3>
        {area}
        <span class="soft">{` ${each.dataSet ?? where}`}</span>
      </h3>
      {each.dataSet === null ? null : <p class="soft">{where}</p>}
      {metrics}
      {load === null ? null : plot(state, load)}
      {steering && <p class="soft">{steering.detail}</p>}
    </article>
  )
}

function plot({ faults }: DashboardState, { ok, bad, p99Ms, endSecond }: LoadState): ComponentChild {
  const firstS = 1 - ok.length
  const pointsOf = (values: LoadState['ok']): Line['points'] => values.map((value, index) => [firstS + index, value])
  const secondsOf = (ms: number | null): number => (ms === null ? 0 : ms / 1000 - endSecond)
  const latencies = p99Ms.filter((ms) => ms !== null)
  return plotView({
    title: `Requests per second${latencies.length === 0 ? '' : `; p99 up to ${formatMs(Math.max(...latencies))}`}`,
    lines: [
      { label: 'ok', color: colors.green, isStepped: true, points: pointsOf(ok) },
      { label: 'failed', color: colors.red, isStepped: true, points: pointsOf(bad) },
      { label: 'p99', color: colors.blue, isStepped: true, dash: [2, 3], hasOwnScale: true, points: pointsOf(p99Ms) },
    ],
    range: [firstS, 0],
    shaded: Object.values(faults).map(({ sinceMs, endedMs }) => [secondsOf(sinceMs), secondsOf(endedMs)]),
    height: 100,
  })
}
