// Compares topologies setting by setting.
import { z } from 'zod'
import { encodeLinks } from './links.ts'
import { type Topology } from './topology.ts'

/** Formats a setting as one token, e.g. `quorum`, `a,b,c` or `na:a,eu:b`. */
export function formatSettingValue(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value)
  const format = (member: unknown): string => (typeof member === 'string' ? member : JSON.stringify(member))
  if (Array.isArray(value)) return value.map(format).join(',')
  const entries = Object.entries(value).filter(([, member]) => member !== undefined)
  return entries.map(([key, member]) => `${key}:${format(member)}`).join(',')
}

/** The form in which settings are compared. Order is ignored in links and in placements (lists of regions by name). */
function formatSetting(topology: Topology, name: string): string {
  if (name === 'links') return encodeLinks(topology.links) || 'default'
  if (name === 'disks') return topology.disks === undefined ? 'none' : `${topology.disks / 2 ** 20}MiB`
  if (name === 'encrypted') return String(topology.encrypted === true)
  if (name === 'overrides') {
    // Overrides of these settings are omitted here, because the resulting settings are compared themselves.
    const rest = topology.overrides?.filter((override) => !/^(steering|hosts|encrypted|links|disks)[.=]/.test(override))
    return rest?.toSorted().join(', ') || 'none'
  }
  const { [name]: value = {} }: Readonly<Record<string, unknown>> = topology
  const placement = z.record(z.string(), z.array(z.enum(topology.regions))).safeParse(value).data
  if (placement === undefined) return formatSettingValue(value)
  const entries = Object.entries(placement).map(([key, regions]) => `${key}:${regions.toSorted().join('+')}`)
  return entries.toSorted().join(',') || 'default'
}

export interface TopologyDifference {
  readonly name: string
  readonly wanted: string
  readonly actual: string
}

/** The keys that follow from the workload and the images in a topology file, which can change while the world runs. */
const workloadFacts = [
  'driver',
  'hasVerify',
  'hasTables',
  'requests',
  'pages',
  'writeHosts',
  'hasSplitWrite',
  'effect',
  'entryPoints',
  'appOrigin',
  'apps',
  'bypassed',
  'workloadHosts',
  'possibleWorkers',
  'unbuiltImages',
  'setupGaps',
]
/** The keys that are not compared. `swarm` follows from `hosts`, and the others affect only drills. */
const uncompared = ['defaults', 'accept', 'providers', 'swarm', ...workloadFacts]

export function withWorkloadOf<Own extends Topology>(topology: Own, source: Topology): Own {
  const kept = Object.entries(topology).filter(([name]) => !workloadFacts.includes(name))
  const taken = Object.entries(source).filter(([name]) => workloadFacts.includes(name))
  return Object.fromEntries([...kept, ...taken]) as Own
}

/** The differences between two topologies that require a new world. */
export function topologyDifferences(wanted: Topology, actual: Topology): readonly TopologyDifference[] {
  return (wanted.stack === actual.stack ? Object.keys({ ...wanted, ...actual }) : ['stack'])
    .map((name) => ({ name, wanted: formatSetting(wanted, name), actual: formatSetting(actual, name) }))
    .filter((setting) => !uncompared.includes(setting.name) && setting.wanted !== setting.actual)
}
