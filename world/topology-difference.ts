// Compares topologies setting by setting.
import { encodePlacement } from '#protocol/placement.ts'
import { encodeLinks } from '#protocol/links.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'

/** Formats a setting as one token, e.g. `quorum`, `a,b,c` or `na:a,eu:b`. Settings are compared in this form. */
export function formatSettingValue(value: unknown): string {
  if (Array.isArray(value)) return value.join(',')
  if (typeof value !== 'object' || value === null) return String(value)
  return Object.entries(value)
    .map((entry) => entry.join(':'))
    .join(',')
}

function formatSetting(topology: Topology, name: keyof Topology): string {
  if (name === 'replicas' || name === 'stores') return encodePlacement(topology[name]) || 'in every region'
  return name === 'links' ? encodeLinks(topology.links) || 'default' : formatSettingValue(topology[name])
}

export interface TopologyDifference {
  readonly name: keyof Topology
  readonly wanted: string
  readonly actual: string
}

export function topologyDifferences(wanted: Topology, actual: Topology): readonly TopologyDifference[] {
  return topologyShape
    .keyof()
    .options.map((name) => ({ name, wanted: formatSetting(wanted, name), actual: formatSetting(actual, name) }))
    .filter((each) => each.wanted !== each.actual)
}

export function hasSameSites(left: Topology, right: Topology): boolean {
  return topologyDifferences(left, right).every(
    ({ name }) =>
      !['regions', 'areas', 'witness', 'more-data-sets', 'replicas', 'stores', 'backups', 'attachments'].includes(name),
  )
}
