// Defines <line-plot>, which draws the `Plot` in its data-plot attribute.
import uPlot from 'uplot'
import { colors, type Line, type Plot } from '../ui/plot.tsx'

const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 4 })

function axisOf(unit: string, size: number, space: number): uPlot.Axis {
  return {
    size,
    space,
    stroke: colors.gray,
    grid: { stroke: `${colors.gray}30`, width: 1 },
    ticks: { show: false },
    values: (_, ticks) => ticks.map((tick: number | null) => (tick === null ? '' : compact.format(tick) + unit)),
  }
}

function seriesOf({ label = '', color, dash = [], isStepped, hasOwnScale, markedX }: Line): uPlot.Series {
  const series: uPlot.Series = { label, dash, stroke: color!, width: 1.5, scale: hasOwnScale ? 'own' : 'y' }
  // A value between two gaps is visible only as a point.
  series.points = { show: !isStepped, size: 3, fill: color! }
  if (label === '') series.class = 'unlabeled'
  if (isStepped) series.paths = uPlot.paths.stepped!({ align: 1 })
  if (markedX !== undefined)
    series.points = { show: true, size: 10, fill: color!, filter: (chart) => [chart.valToIdx(markedX)] }
  return series
}

function shade(chart: uPlot, { shaded = [] }: Plot): void {
  const { left, top, width, height } = chart.bbox
  const xOf = (value: number): number => Math.min(Math.max(chart.valToPos(value, 'x', true), left), left + width)
  chart.ctx.save()
  chart.ctx.fillStyle = `${colors.red}18`
  for (const [from, to] of shaded) chart.ctx.fillRect(xOf(from), top, xOf(to) - xOf(from), height)
  chart.ctx.restore()
}

function draw(plot: Plot, element: HTMLElement): uPlot {
  const x: uPlot.Scale = { time: false, distr: plot.isLogX ? 3 : 1 }
  if (plot.range) x.range = [...plot.range]
  const y: uPlot.Scale = { range: (_chart, _min, max) => [0, plot.maxY ?? (1.1 * max || 1)] }
  const xAxis = axisOf(' s', 24, 60)
  if (plot.isLogX)
    xAxis.filter = (_, ticks) => ticks.map((tick) => (/^[125]/.test(tick.toExponential(0)) ? tick : null))
  const options: uPlot.Options = {
    // A folded section has no width, but can be printed.
    width: element.clientWidth || 700,
    height: plot.height ?? 140,
    scales: { x, y, own: { ...y } },
    axes: [xAxis, axisOf('', 42, 24)],
    series: [{ label: 'seconds' }, ...plot.lines.map(seriesOf)],
    cursor: { y: false, drag: { x: false } },
    hooks: { drawAxes: [(chart) => shade(chart, plot)] },
  }
  const tables = plot.lines.map(({ points }): uPlot.AlignedData => [points.map(([x]) => x), points.map(([, y]) => y)])
  return new uPlot(options, uPlot.join(tables), element)
}

class PlotElement extends HTMLElement {
  static readonly observedAttributes = ['data-plot']
  #chart: uPlot | undefined
  readonly #observer = new ResizeObserver(() => {
    if (this.clientWidth > 0) this.#chart?.setSize({ width: this.clientWidth, height: this.#chart.height })
  })

  attributeChangedCallback(_name: string, _previous: string | null, json: string): void {
    const previous = this.#chart
    this.#chart = draw(JSON.parse(json) as Plot, this)
    previous?.destroy()
  }

  connectedCallback(): void {
    this.#observer.observe(this)
  }

  disconnectedCallback(): void {
    this.#observer.disconnect()
    this.#chart?.destroy()
  }
}

customElements.define('line-plot', PlotElement)
