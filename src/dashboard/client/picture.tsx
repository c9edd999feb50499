// The services, regions and links with their current state. Selecting one opens its menu.
import type { ComponentChild } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { type GraphEdge, type GraphNode, serviceGraphView, type Tone } from '#report/html/ui/service-graph.tsx'
import {
  describeLink,
  describeRegion,
  describeService,
  framedRegions,
  type Line,
  linesOf,
  linkName,
  outlineOf,
} from '../model/picture.ts'
import { placePicture } from '../model/region-layout.ts'
import type { RegionView, ServiceState } from '../model/state.ts'
import { Menu } from './menu.tsx'
import type { View } from './view.ts'

const phone = matchMedia('(max-width: 600px)')

/** The tone of each service state. Any other state is shown as bad. */
const serviceTones: Readonly<Record<string, Tone>> = {
  running: 'plain',
  unknown: 'plain',
  idle: 'plain',
  dormant: 'faint',
  serving: 'good',
  slow: 'doubt',
  recovering: 'doubt',
}
const regionTones = { primary: 'strong', standby: 'plain', down: 'bad', 'no data': 'plain', unknown: 'plain' } as const
const linkTones = { active: 'strong', idle: 'faint', degraded: 'doubt', down: 'bad' } as const

function toneOf({ state, role }: ServiceState): Tone {
  return state === 'running' && role === 'primary' ? 'strong' : (serviceTones[state] ?? 'bad')
}

function toneOfRegion({ role, failure, isDrained }: RegionView): Tone {
  if (failure !== null) return 'bad'
  return isDrained === true && role !== 'down' ? 'doubt' : regionTones[role]
}

export function Picture(view: View): ComponentChild {
  const { state, status, canAct } = view
  const [subject, select] = useState<string | null>(null)
  const outline = outlineOf(state)
  const screen = phone.matches ? 'narrow' : 'wide'
  const placement = useMemo(() => placePicture(outline, screen), [JSON.stringify(outline), screen])
  const targets = new Set(state.faults.filter((fault) => fault.state === 'active').flatMap(({ touches }) => touches))

  function nodeOf(id: string, label: string, caption: string, tone: Tone): GraphNode {
    const node = { id, label, tone, caption, title: `${label} ${caption}`.trim(), onSelect: () => select(id) }
    if (!targets.has(id) || tone === 'bad') return node
    return { ...node, tone: 'doubt', caption: caption || 'has a fault', title: `${node.title} has a fault` }
  }
  function serviceNode(service: ServiceState): GraphNode {
    const node = nodeOf(service.id, service.label, describeService(service), toneOf(service))
    const place = state.regions.length > 1 && service.region !== null ? ` in region ${service.region}` : ''
    return { ...node, title: `${node.title}${place}`, isExternal: service.isClient }
  }
  function regionNode(region: RegionView): GraphNode {
    return nodeOf(region.id, `Region ${region.name}`, describeRegion(region), toneOfRegion(region))
  }
  function edgeOf({ from, to, link, hasLabel }: Line): GraphEdge {
    const title = `${linkName(link)} ${describeLink(link)}`
    const label = hasLabel ? link.label : ''
    return { from, to, title, label, tone: linkTones[link.condition], onSelect: () => select(link.id) }
  }

  const graph = {
    title: 'Services and their traffic',
    regions: framedRegions(state).map(regionNode),
    nodes: state.services.map(serviceNode),
    edges: linesOf(state).map(edgeOf),
  }
  const choices = graph.regions.length > 0 ? 'a region, service or link' : 'a service or link'
  return (
    <section id="picture" class="card" aria-label="Services">
      <div class="row">
        <h2>{status?.title ?? 'Services'}</h2>
        {state.isBlind && <p class="soft">Their state is hidden</p>}
        {canAct && !state.isBlind && <p class="soft">Select {choices} to inject a fault</p>}
      </div>
      {serviceGraphView(graph, placement)}
      {status !== null && (
        <small class="one-line" title={status.detail}>
          {status.detail}
        </small>
      )}
      {subject !== null && <Menu {...view} subject={subject} select={select} />}
    </section>
  )
}
