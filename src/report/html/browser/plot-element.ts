// Defines <line-plot>, which draws the `Plot` in its data-plot attribute.
import uPlot from 'uplot'
import { colors, formatElapsed, type Line, type Plot } from '../ui/plot.tsx'

const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 4 })
const clockStepsS = [5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600]
/** Space for the labels of marks above the plot: the number of rows, and each row's height in pixels. */
const labelRows = { count: 2, height: 15 }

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

function seriesOf({ label = '', color, dash = [], isStepped, isFilled }: Line): uPlot.Series {
  const series: uPlot.Series = { label, dash, stroke: color!, width: 1.5 }
  // A value between two gaps is visible only as a point.
  series.points = { show: !isStepped, size: 3, fill: color! }
  if (label === '') series.class = 'unlabeled'
  if (isFilled) series.fill = `${color}45`
  if (isStepped) series.paths = uPlot.paths.stepped!({ align: 1 })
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

function drawMarks(chart: uPlot, { marks = [] }: Plot): void {
  const { ctx, bbox } = chart
  const { pxRatio } = uPlot
  const freeUntil = Array.from({ length: labelRows.count }, () => Infinity)
  ctx.save()
  ctx.font = `${12 * pxRatio}px system-ui, sans-serif`
  ctx.textAlign = 'left'
  ctx.textBaseline = 'top'
  for (const { x, label, color } of marks.toSorted((left, right) => right.x - left.x)) {
    const position = Math.round(Math.max(bbox.left, chart.valToPos(x, 'x', true)))
    const text = ` ${label} `
    const { width } = ctx.measureText(text)
    const start = position + width > ctx.canvas.width ? Math.max(0, position - width) : position
    const row = label === '' ? -1 : freeUntil.findIndex((end) => start + width <= end)
    const rise = (row + 1) * labelRows.height * pxRatio
    ctx.fillStyle = color
    ctx.fillRect(position, bbox.top - rise, pxRatio, bbox.height + rise)
    if (row < 0) continue
    ctx.fillText(text, start, bbox.top - rise)
    freeUntil[row] = start
  }
  ctx.restore()
}

function dataOf({ lines }: Plot): uPlot.AlignedData {
  return uPlot.join(lines.map(({ points }) => [points.map(([x]) => x), points.map(([, y]) => y)]))
}

function labelHeightOf({ marks = [] }: Plot): number {
  return marks.some(({ label }) => label !== '') ? labelRows.count * labelRows.height : 0
}

function draw(element: PlotElement): uPlot {
  const { plot } = element
  const x: uPlot.Scale = { time: false }
  if (plot.range) x.range = () => [...element.plot.range!]
  const y: uPlot.Scale = { range: (_chart, _min, max) => [0, plot.maxY ?? (1.1 * max || 1)] }
  const xAxis = axisOf(' s', 24, 60)
  const yAxis = axisOf('', 42, 24)
  const options: uPlot.Options = {
    // In a collapsed section the element's width is 0, but the plot can still be printed, so use a default.
    width: element.clientWidth || 700,
    height: plot.height ?? 140,
    scales: { x, y },
    axes: [xAxis, yAxis],
    series: [{ label: 'seconds' }, ...plot.lines.map(seriesOf)],
    cursor: { y: false, drag: { x: false } },
    hooks: { drawAxes: [(chart) => shade(chart, element.plot)], draw: [(chart) => drawMarks(chart, element.plot)] },
  }
  if (plot.isLive) {
    xAxis.incrs = clockStepsS
    xAxis.values = (_, ticks) => ticks.map((seconds) => formatElapsed(1000 * seconds))
    options.axes![1]!.values = (_, ticks) => ticks.map(String)
    options.padding = [() => 8 + labelHeightOf(element.plot), 18, 0, 0]
  }
  return new uPlot(options, dataOf(plot), element)
}

class PlotElement extends HTMLElement {
  static readonly observedAttributes = ['data-plot']
  plot!: Plot
  #chart: uPlot | undefined
  readonly #observer = new ResizeObserver(() => {
    const height = this.plot.isLive ? this.clientHeight : this.#chart!.height
    if (this.clientWidth > 0) this.#chart!.setSize({ width: this.clientWidth, height })
  })

  attributeChangedCallback(_name: string, _previous: string | null, json: string): void {
    const previous = this.#chart
    this.plot = JSON.parse(json) as Plot
    if (previous !== undefined && this.plot.isLive) {
      previous.setData(dataOf(this.plot))
      // Force a new layout. uPlot recomputes the padding for labels only if a scale or the size changes.
      return previous.setSize({ width: previous.width, height: previous.height })
    }
    this.#chart = draw(this)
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
