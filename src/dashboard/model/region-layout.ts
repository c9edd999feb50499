// Places regions below each other, with the clients on their left and the links between them on their right.
import {
  arrowLength,
  type Box,
  nodeSize,
  type Outline,
  type OutlineEdge,
  type OutlineNode,
  placeGraph,
  type Placement,
  type Point,
  type Route,
} from '#report/html/ui/graph-layout.ts'

export interface RegionOutline extends Outline {
  /** An edge joins two members of one region, two regions, or a node outside the regions and a region. */
  readonly regions: readonly { readonly id: string; readonly members: readonly string[] }[]
}

/** Sizes in pixels. `row` is the maximum width of a row of services that have no connections. */
const spacings = {
  wide: { row: 480, arrows: 130, bracket: 58, region: 380 },
  narrow: { row: 240, arrows: 40, bracket: 40, region: 240 },
}
export type Screen = keyof typeof spacings

const gap = 6
const padding = 8
const titleHeight = 27
const halfLabelWidth = 52

function move({ boxes, routes, width, height }: Placement, by: Point): Placement {
  const moved = <Shape extends Point>(shape: Shape): Shape => ({ ...shape, x: shape.x + by.x, y: shape.y + by.y })
  return {
    width: width + by.x,
    height: height + by.y,
    boxes: new Map([...boxes].map(([id, box]) => [id, moved(box)])),
    routes: routes.map((route) => ({ ...route, points: route.points.map(moved), labelAt: moved(route.labelAt) })),
  }
}

function merge(parts: readonly Placement[]): Placement {
  return {
    width: Math.max(0, ...parts.map(({ width }) => width)),
    height: Math.max(0, ...parts.map(({ height }) => height)),
    boxes: new Map(parts.flatMap(({ boxes }) => [...boxes])),
    routes: parts.flatMap(({ routes }) => routes),
  }
}

function placeBox(id: string, width: number, height: number): Placement {
  return { width, height, routes: [], boxes: new Map([[id, { x: width / 2, y: height / 2, width, height }]]) }
}

function placeGrid(nodes: readonly OutlineNode[], maxWidth: number, minRowHeight = 0): Placement {
  const width = Math.max(...nodes.map((node) => nodeSize(node).width))
  const columns = Math.max(1, Math.floor(maxWidth / (width + gap)))
  const cells = nodes.map((node, index) => {
    const { height } = nodeSize(node)
    const rowHeight = Math.max(height + gap, minRowHeight)
    const x = gap / 2 + (index % columns) * (width + gap)
    const y = (Math.floor(index / columns) + 0.5) * rowHeight - height / 2
    return move(placeBox(node.id, width, height), { x, y })
  })
  return merge(cells)
}

/** Places the connected services as the map does, and the others in rows below them. */
function placeServices({ nodes, edges }: Outline, screen: Screen): Placement {
  const ends = new Set(edges.flatMap(({ from, to }) => [from, to]))
  const connected = nodes.filter(({ id }) => ends.has(id))
  const others = nodes.filter(({ id }) => !ends.has(id))
  const graph = edges.length === 0 ? merge([]) : placeGraph({ nodes: connected, edges })
  const grid = placeGrid(others, Math.max(graph.width, spacings[screen].row))
  return merge([graph, move(grid, { x: 0, y: graph.height })])
}

function placeFrames({ nodes, edges, regions }: RegionOutline, screen: Screen): Placement {
  const contents = regions.map(({ members }) => {
    const ownNodes = nodes.filter(({ id }) => members.includes(id))
    const ownEdges = edges.filter(({ from }) => members.includes(from))
    return move(placeServices({ nodes: ownNodes, edges: ownEdges }, screen), { x: padding, y: titleHeight })
  })
  const width = Math.max(spacings[screen].region, merge(contents).width + padding + gap / 2)
  const frames: Placement[] = []
  for (const [index, content] of contents.entries()) {
    const frame = merge([placeBox(regions[index]!.id, width, content.height + padding), content])
    frames.push(move(frame, { x: 0, y: (frames.at(-1)?.height ?? -gap) + padding }))
  }
  return merge(frames)
}

function arrowRoute(edge: OutlineEdge, source: Box, region: Box): Route {
  const start = { x: source.x + source.width / 2, y: source.y }
  // Arrows from above arrive higher, so that their heads stay apart.
  const offset = (Math.tanh((source.y - region.y) / 300) * region.height) / 2
  const end = { x: region.x - region.width / 2 - arrowLength, y: region.y + offset }
  return { ...edge, shape: 'arrow', points: [start, end], labelAt: start }
}

/** @param distance 1 for neighbors. A longer bracket encloses the shorter ones. */
function bracketRoute(edge: OutlineEdge, ends: readonly Box[], distance: number, screen: Screen): Route {
  const [upper, lower] = ends.toSorted((left, right) => left.y - right.y) as [Box, Box]
  const x = upper.x + upper.width / 2
  const inset = 0.7 / distance - 0.45
  const top = { x, y: upper.y + inset * upper.height }
  const bottom = { x, y: lower.y - inset * lower.height }
  const tip = { x: x + distance * spacings[screen].bracket, y: (top.y + bottom.y) / 2 }
  return { ...edge, shape: 'bracket', points: [top, tip, bottom], labelAt: tip }
}

function placeRegions(outline: RegionOutline, screen: Screen): Placement {
  const frames = placeFrames(outline, screen)
  const outsiders = outline.nodes.filter(({ id }) => !frames.boxes.has(id))
  const column = placeGrid(outsiders, 0, frames.height / outsiders.length)
  const placed = merge([column, move(frames, { x: column.width + spacings[screen].arrows, y: 0 })])
  const order = outline.regions.map(({ id }) => id)
  const outerEdges = outline.edges.filter(({ to }) => order.includes(to))
  const routes = outerEdges.map((edge) => {
    const source = placed.boxes.get(edge.from)!
    const target = placed.boxes.get(edge.to)!
    if (!order.includes(edge.from)) return arrowRoute(edge, source, target)
    return bracketRoute(edge, [source, target], Math.abs(order.indexOf(edge.from) - order.indexOf(edge.to)), screen)
  })
  const width = placed.width + (order.length - 1) * spacings[screen].bracket + halfLabelWidth
  return { ...placed, width, routes: [...placed.routes, ...routes] }
}

export function placePicture(outline: RegionOutline, screen: Screen): Placement {
  const placed = outline.regions.length === 0 ? placeServices(outline, screen) : placeRegions(outline, screen)
  // Leaves room for the outermost borders.
  return { ...placed, width: placed.width + 2, height: placed.height + 2 }
}
