// How topologies differ, value by value, and what a value is called.
import { placementWord } from '#protocol/placement.ts'
import { linksWord } from '#protocol/links.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'

/** One word: `quorum`, `a,b,c`, `na:a,eu:b,ap:c`. Two values are the same if their words are. */
export function valueWord(value: unknown): string {
  if (Array.isArray(value)) return value.join(',')
  if (typeof value !== 'object' || value === null) return String(value)
  return Object.entries(value)
    .map((entry) => entry.join(':'))
    .join(',')
}

function wordOf(topology: Topology, name: keyof Topology): string {
  if (name === 'replicas' || name === 'stores') return placementWord(topology[name]) || 'in every region'
  return name === 'links' ? linksWord(topology.links) || 'as usual' : valueWord(topology[name])
}

export interface TopologyDifference {
  readonly name: keyof Topology
  readonly wanted: string
  readonly seen: string
}

export function topologyDifferences(wanted: Topology, seen: Topology): readonly TopologyDifference[] {
  return topologyShape
    .keyof()
    .options.map((name) => ({ name, wanted: wordOf(wanted, name), seen: wordOf(seen, name) }))
    .filter((each) => each.wanted !== each.seen)
}

export function hasSameSites(left: Topology, right: Topology): boolean {
  return topologyDifferences(left, right).every(
    ({ name }) =>
      !['regions', 'areas', 'witness', 'more-data-sets', 'replicas', 'stores', 'backups', 'attachments'].includes(name),
  )
}
