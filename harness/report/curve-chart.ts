// Charts recovery curves: the percentage of affected clients that had recovered, over time.
import type { CurvePoint, Prediction } from '#protocol/steering/results.ts'
import { gridPath, legendItem, legendLine, linePath, panelRows, ticksRow, type Axis, type Point } from './chart.ts'

export interface Curve {
  readonly label: string
  readonly curve: readonly CurvePoint[]
  readonly prediction?: Prediction | null
}

export function percentChart(axis: Axis, text: string, more: string, shapes: string[], legend: string[]): string {
  const ticks = [0, 0.5, 1].map((at) => ({ at, text: `${at * 100} %` }))
  const body = gridPath(axis, [0.5, 1]) + shapes.join('')
  const panel = panelRows({ head: { text, more }, isTall: true, ticks, body, label: `${text}: ${more}` })
  return `<figure class="chart curves">${panel}${ticksRow(axis, 'seconds', String)}<ul class="legend">${legend.join('')}</ul></figure>`
}

function steps(curve: readonly CurvePoint[], bound: 'low' | 'high'): readonly Point[] {
  return curve.flatMap((point, index) =>
    [curve[index - 1] ?? point, point].map((each) => ({ atS: point.ms / 1000, value: each[bound] / 100 })),
  )
}

function plot(axis: Axis, { curve, prediction }: Curve, index: number): string {
  const path = (kind: string, points: readonly Point[]): string =>
    `<path class="${kind} series-${index}" d="${linePath(axis, points)}"/>`
  const low = steps(curve, 'low')
  const measured = path('band', [...low, ...steps(curve, 'high').toReversed()]) + path('line', low)
  if (!prediction?.uniform) return measured
  const [fromS, toS] = [prediction.uniform.fromMs / 1000, prediction.uniform.toMs / 1000]
  const end = { atS: toS, value: toS > axis.toS ? (axis.toS - fromS) / (toS - fromS) : 1 }
  return measured + path('line predicted', [{ atS: fromS, value: 0 }, end])
}

/**
 * Renders up to seven curves, each with its uncertainty and prediction, as a figure for a page that includes `style`.
 * A curve's position selects its color. Returns an empty string if every curve is empty.
 */
export function renderCurveChart(title: string, curves: readonly Curve[]): string {
  const ends = curves.flatMap(({ curve }) => curve.find(({ low }) => low === 100) ?? curve.at(-1) ?? [])
  if (ends.length === 0) return ''
  const axis = { fromS: 0, toS: (1.05 * Math.max(...ends.map(({ ms }) => ms))) / 1000 }
  const legend = [
    ...curves.map(({ label, curve }, index) => (curve.length > 0 ? legendLine(`series-${index}`, label) : '')),
    legendItem('<rect class="band" width="26" height="12"/>', 'may have recovered'),
    curves.some(({ prediction }) => prediction?.uniform) ? legendLine('predicted', 'predicted') : '',
  ]
  const lines = curves.map((each, index) => plot(axis, each, index))
  return percentChart(axis, title, 'percentage of affected clients recovered', lines, legend)
}
