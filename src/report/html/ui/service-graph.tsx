// Draws services and the connections between them as an SVG. It takes plain data, and also works in a browser.
import type { ComponentChild } from 'preact'
import {
  arrowLength,
  type Box,
  labelSize,
  type OutlineEdge,
  type OutlineNode,
  placeGraph,
  type Point,
  type Route,
} from './graph-layout.ts'

/** Each tone has its own color and line pattern. */
export type Tone = 'strong' | 'good' | 'bad' | 'doubt' | 'faint' | 'plain'

interface Selectable {
  /** The tooltip, and the name for screen readers. */
  readonly title?: string
  /** Makes the element a link. */
  readonly href?: string
  /** Makes the element a button. */
  readonly onSelect?: () => void
}

export interface GraphNode extends OutlineNode, Selectable {
  /** Set for a node outside the stack, such as the clients. */
  readonly isExternal?: boolean
  readonly tone?: Tone
}

export interface GraphEdge extends OutlineEdge, Selectable {
  readonly tone: Tone
}

export interface ServiceGraph {
  readonly title: string
  readonly nodes: readonly GraphNode[]
  /** At most one edge from any node to another. */
  readonly edges: readonly GraphEdge[]
  /** Frames that are drawn around groups of nodes. The caller must pass a `Placement` that has a box for each frame. */
  readonly regions?: readonly GraphNode[]
}

const cornerRadius = 12

const formatPoint = (x: number, y: number): string => `${Math.round(x)} ${Math.round(y)}`

/** The second path is wide and invisible, so that a pointer easily hits it. */
function lineView(path: string): ComponentChild {
  return [<path d={path} />, <path class="reach" d={path} />]
}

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
      {lineView(curves.join(''))}
      <path class="head" d={`M${formatPoint(end.x, end.y)}v-4l${length} 4l${-length} 4z`} />
    </>
  )
}

function bracketView([top, tip, bottom]: readonly Point[]): ComponentChild {
  const radius = cornerRadius
  const upper = `M${formatPoint(top!.x, top!.y)}H${tip!.x - radius}q${radius} 0 ${radius} ${radius}`
  return lineView(`${upper}V${bottom!.y - radius}q0 ${radius} ${-radius} ${radius}H${bottom!.x}`)
}

function boxView(text: string, { x, y, width, height }: Box, caption = ''): ComponentChild {
  return (
    <g transform={`translate(${formatPoint(x, y)})`}>
      <rect x={Math.round(-width / 2)} y={-height / 2} width={Math.round(width)} height={height} rx={6} />
      <text y={caption === '' ? 0 : -7}>{text}</text>{' '}
      {caption !== '' && (
        <text class="caption" y={8}>
          {caption}
        </text>
      )}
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

function selectableView(key: string, { title, href, onSelect }: Selectable, drawing: ComponentChild): ComponentChild {
  if (href !== undefined)
    return (
      <a href={href} aria-label={title}>
        {drawing}
      </a>
    )
  if (onSelect === undefined) return drawing
  const onKeyDown = (event: { readonly key: string; preventDefault(): void }): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return
    event.preventDefault()
    onSelect()
  }
  return (
    <g key={key} role="button" tabindex={0} aria-label={title} onClick={onSelect} onKeyDown={onKeyDown}>
      {drawing}
    </g>
  )
}

function edgeView(edge: GraphEdge, { shape, points, labelAt }: Route): ComponentChild {
  const { from, to, tone, label, title } = edge
  const drawing = (
    <g class={`edge ${tone}`}>
      <title>{title}</title>
      {shape === 'arrow' ? arrowView(points) : bracketView(points)}
      {label !== '' && boxView(label, { ...labelAt, ...labelSize(label) })}
    </g>
  )
  return selectableView(`${from} ${to}`, edge, drawing)
}

function nodeView(node: GraphNode, box: Box): ComponentChild {
  const { id, label, caption, isExternal, tone } = node
  const classes = ['node', isExternal && 'external', tone].filter(Boolean)
  return selectableView(id, node, <g class={classes.join(' ')}>{boxView(label, box, caption)}</g>)
}

function regionView(region: GraphNode, { x, y, width, height }: Box): ComponentChild {
  const drawing = (
    <g class={`region ${region.tone}`} transform={`translate(${formatPoint(x - width / 2, y - height / 2)})`}>
      <rect width={width} height={height} rx={10} />
      <text x={12} y={15}>
        {region.label}{' '}
        <tspan class="caption" dx={5}>
          {region.caption}
        </tspan>
      </text>
    </g>
  )
  return selectableView(region.id, region, drawing)
}

export function serviceGraphView(data: ServiceGraph, placement = placeGraph(data)): ComponentChild {
  const { width, height, boxes, routes } = placement
  const routeOf = (edge: GraphEdge): Route => routes.find(({ from, to }) => from === edge.from && to === edge.to)!
  const style = `--width:${Math.round(width)}px;--height:${Math.round(height)}px`
  return (
    <div class="service-graph" tabIndex={0}>
      <svg role="group" aria-label={data.title} viewBox={`0 0 ${formatPoint(width, height)}`} style={style}>
        {data.regions?.map((region) => regionView(region, boxes.get(region.id)!))}
        {data.edges.map((edge) => edgeView(edge, routeOf(edge)))}
        {data.nodes.map((node) => nodeView(node, boxes.get(node.id)!))}
      </svg>
    </div>
  )
}
