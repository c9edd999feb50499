// Draws services and the connections between them as an SVG. It takes plain data, and also works in a browser.
import { Graph, layout } from '@dagrejs/dagre'
import type { ComponentChild } from 'preact'

export interface GraphNode {
  readonly id: string
  readonly label: string
  /** Outside the stack, as the clients are. */
  readonly isExternal?: boolean
}

/** Each tone has its own color and line pattern. */
export type Tone = 'strong' | 'good' | 'bad' | 'doubt' | 'faint' | 'plain'

export interface GraphEdge {
  readonly from: string
  readonly to: string
  readonly tone: Tone
  readonly label: string
  /** The tooltip, and the name for screen readers. */
  readonly title: string
  readonly href?: string
}

export interface ServiceGraph {
  readonly title: string
  readonly nodes: readonly GraphNode[]
  /** At most one from any node to another. */
  readonly edges: readonly GraphEdge[]
}

/** The host cannot measure text. These widths in pixels are those of a wide font, at the sizes in service-graph.css. */
const characterWidth = { node: 8.4, edge: 6.4 }
/** A picture that would have to shrink further scrolls instead. */
const minScale = 0.7
const arrowLength = 7
const maxOffset = 9

interface Point {
  readonly x: number
  readonly y: number
}

/** The point is its center. */
interface Box extends Point {
  readonly width: number
  readonly height: number
}

/** The result of dagre, whose own declarations do not resolve as ES modules. */
interface Layout {
  graph(): { readonly width: number; readonly height: number }
  node(id: string): Box
  /** The box is that of the label. */
  edge(from: string, to: string): Box & { readonly points: readonly Point[] }
}

function arrange({ nodes, edges }: ServiceGraph): Layout {
  const graph = new Graph()
  // Labels have their own columns, which separate the services.
  const spacing = edges.some(({ label }) => label !== '')
    ? { nodesep: 16, edgesep: 10, ranksep: 70 }
    : { nodesep: 8, edgesep: 4, ranksep: 110 }
  graph.setGraph({ ...spacing, rankdir: 'LR', marginx: 4, marginy: 4 })
  for (const { id, label } of nodes) graph.setNode(id, { width: 22 + label.length * characterWidth.node, height: 30 })
  // dagre starts from this order, and leaves fewer crossings if the shared services are next to each other.
  const byTarget = [...Map.groupBy(edges, ({ to }) => to).values()].sort((left, right) => right.length - left.length)
  for (const { from, to, label } of byTarget.flat()) {
    const box = { width: 14 + label.length * characterWidth.edge, height: 18, labelpos: 'c' } as const
    graph.setEdge(from, to, label === '' ? {} : box)
  }
  layout(graph)
  return graph
}

const formatPoint = (x: number, y: number): string => `${Math.round(x)} ${Math.round(y)}`

/** Joins the points with curves that are horizontal at both ends, and adds an arrowhead. */
function arrowView(points: readonly Point[]): ComponentChild {
  const curves = points.map(({ x, y }, index) => {
    const previous = points[index - 1]
    if (previous === undefined) return `M${formatPoint(x, y)}`
    const middle = (previous.x + x) / 2
    return `C${formatPoint(middle, previous.y)} ${formatPoint(middle, y)} ${formatPoint(x, y)}`
  })
  const end = points.at(-1)!
  const length = Math.sign(end.x - points.at(-2)!.x) * arrowLength
  return (
    <>
      <path d={curves.join('')} />
      <path class="head" d={`M${formatPoint(end.x, end.y)}v-4l${length} 4l${-length} 4z`} />
    </>
  )
}

/** Crosses each column of the layout horizontally and bends only between columns, so that it touches no other box. */
function routeOf(graph: Layout, { from, to }: GraphEdge, columnWidths: ReadonlyMap<number, number>): Point[] {
  const [source, target] = [graph.node(from), graph.node(to)]
  const direction = Math.sign(target.x - source.x)
  const sidesOf = ({ x, y }: Point, width = columnWidths.get(x)!): [near: Point, far: Point] => [
    { x: x - (direction * width) / 2, y },
    { x: x + (direction * width) / 2, y },
  ]
  const bends = graph
    .edge(from, to)
    .points.slice(1, -1)
    .filter(({ x }) => columnWidths.has(x))
  // Arrows from above arrive higher, so that their heads stay apart.
  const slope = Math.max(-maxOffset, Math.min(maxOffset, ((bends.at(-1) ?? source).y - target.y) / 3))
  // An arrow that points back must not cover the opposite one.
  const offset = direction < 0 ? maxOffset : slope
  const arrival = { x: target.x - direction * arrowLength, y: target.y + offset }
  return [
    sidesOf(source, source.width)[1],
    sidesOf(source)[1],
    ...bends.flatMap((bend) => sidesOf(bend)),
    sidesOf(arrival, columnWidths.get(target.x)! + 2)[0],
    sidesOf(arrival, target.width)[0],
  ]
}

/** By the position of a column's center. */
function columnWidthsOf(graph: Layout, { nodes, edges }: ServiceGraph): ReadonlyMap<number, number> {
  const boxes = [...nodes.map(({ id }) => graph.node(id)), ...edges.map(({ from, to }) => graph.edge(from, to))]
  const widths = new Map<number, number>()
  for (const { x, width } of boxes) if (width > 0) widths.set(x, Math.max(width, widths.get(x) ?? 0))
  return widths
}

function boxView(text: string, { x, y, width, height }: Box): ComponentChild {
  return (
    <g transform={`translate(${formatPoint(x, y)})`}>
      <rect x={Math.round(-width / 2)} y={-height / 2} width={Math.round(width)} height={height} rx={6} />
      <text>{text}</text>
    </g>
  )
}

/** A short line for a legend. */
export function toneView(tone: Tone): ComponentChild {
  return (
    <svg class={`edge ${tone}`} width={28} height={8} aria-hidden="true">
      <path d="M0 4h22" />
    </svg>
  )
}

export function serviceGraphView(data: ServiceGraph): ComponentChild {
  const graph = arrange(data)
  const columnWidths = columnWidthsOf(graph, data)
  const edges = data.edges.map((edge) => {
    const { from, to, tone, label, title, href } = edge
    const drawing = (
      <g class={`edge ${tone}`}>
        <title>{title}</title>
        {arrowView(routeOf(graph, edge, columnWidths))}
        {label !== '' && boxView(label, graph.edge(from, to))}
      </g>
    )
    return href === undefined ? (
      drawing
    ) : (
      <a href={href} aria-label={title}>
        {drawing}
      </a>
    )
  })
  const nodes = data.nodes.map(({ id, label, isExternal }) => (
    <g class={isExternal ? 'node external' : 'node'}>{boxView(label, graph.node(id))}</g>
  ))
  const { width, height } = graph.graph()
  const style = `min-width:${Math.round(minScale * width)}px;max-width:${Math.round(width)}px`
  return (
    <div class="service-graph" tabIndex={0}>
      <svg role="group" aria-label={data.title} viewBox={`0 0 ${formatPoint(width, height)}`} style={style}>
        {edges}
        {nodes}
      </svg>
    </div>
  )
}
