// Per-second charts of each client area's load and errors, with fault periods shaded.
import { h, type ComponentChild } from 'preact'
import { formatMs, formatRatio } from '../model/format.ts'
import type { AreaState, DashboardState, LoadState } from '../model/state.ts'
import { metricView } from './panels.ts'

const height = 64

export function loadView(state: DashboardState): readonly ComponentChild[] {
  return [
    h('h2', { id: 'load-title' }, 'Load by area'),
    h('div', { class: 'charts' }, ...Object.entries(state.areas).map(([area, each]) => areaChart(state, area, each))),
  ]
}

function areaChart(state: DashboardState, area: string, each: AreaState): ComponentChild {
  const { load, steering } = each
  const where = steering?.summary ?? ''
  const metrics =
    load === null || !load.running
      ? [h('p', { class: 'soft' }, 'no load')]
      : [
          h(
            'dl',
            { class: 'metrics' },
            metricView('ok', formatRatio(load.successShare), (load.successShare ?? 1) < 0.999),
            metricView('per s', load.perSecond.toFixed(0), false),
            metricView('median', formatMs(load.latencyMs), false),
          ),
        ]
  return h(
    'article',
    { key: area, class: 'chart', 'data-area': area },
    h('h3', {}, area, h('span', { class: 'soft' }, ` ${each.dataSet ?? where}`)),
    each.dataSet === null ? null : h('p', { class: 'soft' }, where),
    ...metrics,
    load === null ? null : plot(state, load, area),
    steering && h('p', { class: 'soft' }, steering.detail),
  )
}

function plot(state: DashboardState, load: LoadState, area: string): ComponentChild {
  const count = load.ok.length
  const max = Math.max(1, ...load.ok.map((ok, index) => (ok ?? 0) + (load.bad[index] ?? 0)))
  const slowest = Math.max(1, ...load.p99Ms.map((each) => each ?? 0))
  const bars = load.ok.flatMap((ok, index): ComponentChild[] => {
    if (ok === null) return []
    const bad = load.bad[index] ?? 0
    const scale = height / max
    return [
      ...(ok > 0 ? [h('rect', { x: index, y: height - ok * scale, width: 0.8, height: ok * scale, class: 'ok' })] : []),
      ...(bad > 0
        ? [h('rect', { x: index, y: height - (ok + bad) * scale, width: 0.8, height: bad * scale, class: 'failed' })]
        : []),
    ]
  })
  return h(
    'figure',
    {},
    h(
      'svg',
      {
        viewBox: `0 0 ${count} ${height}`,
        preserveAspectRatio: 'none',
        role: 'img',
        'aria-label': `${area}: ${formatRatio(load.successShare)} of operations succeed, p99 ${formatMs(load.p99Ms.findLast((each) => each !== null) ?? null)}`,
      },
      ...faultWindows(state, load, count),
      ...bars,
      h('path', { d: line(load.p99Ms, slowest), class: 'p99' }),
    ),
    h(
      'figcaption',
      {},
      h('span', {}, `${count} s`),
      h('span', { class: 'p99-label' }, `p99 up to ${formatMs(slowest)}`),
      h('span', {}, 'now'),
    ),
  )
}

function faultWindows(state: DashboardState, load: LoadState, count: number): readonly ComponentChild[] {
  const first = load.endSecond - count + 1
  return Object.values(state.faults).map((fault) => {
    const from = Math.max(0, fault.sinceMs / 1000 - first)
    const to = Math.min(count, (fault.healedMs ?? Number.POSITIVE_INFINITY) / 1000 - first)
    return h('rect', { x: from, y: 0, width: Math.max(0, to - from), height, class: 'fault' })
  })
}

/** Builds an SVG path with gaps at null values. */
function line(values: readonly (number | null)[], max: number): string {
  let pen = 'M'
  return values
    .map((value, index) => {
      if (value === null) {
        pen = 'M'
        return ''
      }
      const point = `${pen}${index + 0.4} ${(height - (value / max) * (height - 4)).toFixed(1)}`
      pen = 'L'
      return point
    })
    .join('')
}
