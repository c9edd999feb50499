// Lays out a graph of services from left to right, with each caller to the left of the services that it calls.
import { Graph, layout } from '@dagrejs/dagre'

export interface OutlineNode {
  readonly id: string
  readonly label: string
  /** A second line. Even an empty one reserves its space. */
  readonly caption?: string
}

export interface OutlineEdge {
  readonly from: string
  readonly to: string
  readonly label: string
}

/** The parts of a graph that determine its layout. */
export interface Outline {
  readonly nodes: readonly OutlineNode[]
  readonly edges: readonly OutlineEdge[]
}

export interface Point {
  readonly x: number
  readonly y: number
}

interface Size {
  readonly width: number
  readonly height: number
}

/** A box whose point is its center. */
export interface Box extends Point, Size {}

export interface Route extends OutlineEdge {
  readonly points: readonly Point[]
  readonly labelAt: Point
  /** A bracket has three points: its two ends, and its tip between them. It has no direction. */
  readonly shape: 'arrow' | 'bracket'
}

export interface Placement extends Size {
  readonly boxes: ReadonlyMap<string, Box>
  readonly routes: readonly Route[]
}

/**
 * Estimated character widths in pixels, for a wide font at the sizes in service-graph.css. The layout is computed in
 * Node, which cannot measure text.
 */
const characterWidth = { node: 8.4, edge: 6.4 }
const captionWidth = 92
export const arrowLength = 7
const maxOffset = 9

export function nodeSize({ label, caption }: OutlineNode): Size {
  const width = 22 + label.length * characterWidth.node
  return caption === undefined ? { width, height: 30 } : { width: Math.max(width, captionWidth), height: 36 }
}

export const labelSize = (label: string): Size => ({ width: 14 + label.length * characterWidth.edge, height: 18 })

/** The layout that dagre computes. It is declared here because dagre's own types do not resolve as ES modules. */
interface Layout {
  graph(): { readonly width: number; readonly height: number }
  node(id: string): Box
  /** Returns an edge's points, and the box of its label. */
  edge(from: string, to: string): Box & { readonly points: readonly Point[] }
}

function arrange({ nodes, edges }: Outline): Layout {
  const graph = new Graph()
  // Edges with labels need a smaller `ranksep`, because the labels get columns of their own between the services.
  const spacing = edges.some(({ label }) => label !== '')
    ? { nodesep: 16, edgesep: 10, ranksep: 70 }
    : { nodesep: 8, edgesep: 4, ranksep: 110 }
  graph.setGraph({ ...spacing, rankdir: 'LR', marginx: 4, marginy: 4 })
  for (const node of nodes) graph.setNode(node.id, nodeSize(node))
  // Add the edges grouped by target. dagre starts from this order, and then produces fewer crossings.
  const byTarget = [...Map.groupBy(edges, ({ to }) => to).values()].sort((left, right) => right.length - left.length)
  for (const { from, to, label } of byTarget.flat()) {
    const box = { ...labelSize(label), labelpos: 'c' } as const
    graph.setEdge(from, to, label === '' ? {} : box)
  }
  layout(graph)
  return graph
}

/** Routes an edge. It runs horizontally through each column and bends only between columns, to avoid other boxes. */
function routeOf(graph: Layout, { from, to }: OutlineEdge, columnWidths: ReadonlyMap<number, number>): Point[] {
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

/** The width of each column, by the position of its center. */
function columnWidthsOf(graph: Layout, { nodes, edges }: Outline): ReadonlyMap<number, number> {
  const boxes = [...nodes.map(({ id }) => graph.node(id)), ...edges.map(({ from, to }) => graph.edge(from, to))]
  const widths = new Map<number, number>()
  for (const { x, width } of boxes) if (width > 0) widths.set(x, Math.max(width, widths.get(x) ?? 0))
  return widths
}

export function placeGraph(outline: Outline): Placement {
  const graph = arrange(outline)
  const columnWidths = columnWidthsOf(graph, outline)
  const routes = outline.edges.map((edge): Route => ({
    ...edge,
    shape: 'arrow',
    points: routeOf(graph, edge, columnWidths),
    labelAt: graph.edge(edge.from, edge.to),
  }))
  const { width, height } = graph.graph()
  return { width, height, routes, boxes: new Map(outline.nodes.map(({ id }) => [id, graph.node(id)])) }
}
