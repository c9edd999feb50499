// Random faults for the reference stack: those that force its control plane to make a decision.
import { servicesOf, type Stack } from '#stacks/plugin.ts'
import { isRemoteArea, majorityOf, otherRegions } from '#schema/topology/layout.ts'
import { hostsOf } from '#services/shared/reference/hosts.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { type LinkClass, linkClasses, type Region } from '#schema/topology/sites.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { SeededRandom } from '#util/random.ts'
import { regionOf } from '#schema/faults/fault-target.ts'
import type { GeneratedFault } from '#schema/runbook/fuzz.ts'
import { steeringContainers } from '#schema/steering/modes.ts'
import { dormantTargets } from '../control/sizes.ts'
import { referenceScenarios } from './fuzz-scenarios.ts'

/** Killing only these services must cause neither a failover nor an outage. */
const harmlessServices = ['kafka', 'redis', 'bridge', 'dns'] as const

function servicesIn(topology: Topology, region: Region): readonly string[] {
  const steering = steeringContainers(topology).filter(({ site }) => site === region)
  return [...Object.keys(hostsOf(topology, region)), ...steering.map(({ service }) => service)]
}

const senderOf = (linkClass: LinkClass): string => (linkClass === 'replication' ? 'postgres' : linkClass)

/** Traffic classes that every region sends. A cut of any other class might drop no packets and could not be verified. */
function classesOf(topology: Topology): readonly LinkClass[] {
  return linkClasses.filter(
    (each) =>
      each === 'control' || topology.regions.every((site) => servicesIn(topology, site).includes(senderOf(each))),
  )
}

function partition(random: SeededRandom, topology: Topology): GeneratedFault {
  const linkClass = random.withProbability(0.4) ? random.pick(classesOf(topology)) : null
  const target = `region ${random.pickFavoring(topology.home, topology.regions)}`
  const clients = random.pick(['cut', 'stay'] as const)
  return {
    spec: {
      kind: 'partition',
      target,
      // There is little app traffic between regions, so cut the clients too. Otherwise the cut could not be verified.
      clients: linkClass === 'app' ? 'cut' : clients,
      ...(linkClass === null ? {} : { class: linkClass }),
      // Cutting only Kafka or object store traffic must not cause a failover.
      ...(linkClass === 'kafka' || linkClass === 'objects' ? { background: true } : {}),
    },
    lastsMs: random.between(1000, 8000, 500),
  }
}

function containerKill(random: SeededRandom, topology: Topology): GeneratedFault {
  const signal = random.withProbability(0.75) ? 'kill' : 'stop'
  const lastsMs = random.between(1000, 7000, 500)
  const site = random.pickFavoring(topology.home, topology.regions)
  const hosts = servicesIn(topology, site)
  const harmless: readonly string[] = harmlessServices.filter((each) => hosts.includes(each))
  const vital = hosts.filter((each) => !harmless.includes(each))
  const shape = random.between(0, 9)
  const inAreas = steeringContainers(topology).filter((each) => isRemoteArea(topology, each.site))
  if (shape === 0) return { spec: { kind: 'container-kill', target: random.pick(inAreas).hostname, signal }, lastsMs }
  if (shape === 1)
    return { spec: { kind: 'container-kill', target: `${random.pick(['controller', 'etcd'])}.*`, signal }, lastsMs }
  if (shape <= 4)
    return {
      spec: {
        kind: 'container-kill',
        target: `${random.pick(harmless)}.${random.withProbability(0.3) ? '*' : site}`,
        signal,
        background: true,
      },
      lastsMs,
    }
  const [first, second] = random.shuffle(vital)
  const target = shape <= 7 ? `${first}.${site}` : `${first}.${site}, ${second}.${random.pick(topology.regions)}`
  return { spec: { kind: 'container-kill', target, signal }, lastsMs }
}

/** Returns the regions that cannot be primary or confirm commits under a fault; null if a failover cannot work around it. */
function affectedRegions(topology: Topology, spec: GeneratedFault['spec']): readonly Region[] | null {
  if (spec.background === true) return []
  if (spec.kind === 'link-degrade') return null
  // Attachments need the primary's object store, which controllers do not monitor.
  if (spec.target.includes('objects.')) return null
  // Controllers do not monitor client connectivity, so cutting only app or DNS traffic causes no failover.
  if (spec.kind === 'partition' && (spec.class === 'app' || spec.class === 'dns')) return null
  // A store with such a disk, including the etcd leader, keeps accepting requests that it cannot complete.
  if (spec.kind === 'disk-stall' || spec.kind === 'disk-error') return null
  if (spec.target.startsWith('region ')) return [regionOf(topology, spec.target)]
  const killed = servicesOf(topology, spec.target)
  if (killed.some(({ site }) => isRemoteArea(topology, site ?? ''))) return null
  return topology.regions.filter((region) => killed.some((each) => each.site === region))
}

/** Whether these faults together leave a majority of regions healthy, in which case every client must be served. */
export function isSurvivable(topology: Topology, faults: readonly GeneratedFault['spec'][]): boolean {
  const hit = faults.map((each) => affectedRegions(topology, each))
  if (hit.includes(null)) return false
  return new Set(hit.flatMap((each) => each ?? [])).size <= topology.regions.length - majorityOf(topology)
}

/** Whether a fault needs a container that is stopped at standby size, although its target does not name it. */
function needsDormant(topology: ReferenceTopology, spec: GeneratedFault['spec']): boolean {
  const standbys = otherRegions(topology, topology.home)
  const dormant = dormantTargets(topology, standbys).map(({ service }) => service)
  if (spec.kind === 'postgres-crash') return dormant.includes('postgres') && spec.target !== `region ${topology.home}`
  return spec.class !== undefined && dormant.includes(senderOf(spec.class))
}

function withOwnTargets(fault: GeneratedFault, random: SeededRandom, topology: Topology): GeneratedFault {
  const { kind, target } = fault.spec
  if (kind === 'partition') return partition(random, topology)
  if (kind === 'container-kill') return containerKill(random, topology)
  if (kind === 'link-degrade' && target !== 'all' && random.withProbability(0.3))
    return { ...fault, spec: { ...fault.spec, class: random.pick(classesOf(topology)) } }
  return fault
}

export const referenceFuzzProfile = {
  refineFault(topology, generated, random) {
    const fault = withOwnTargets(generated, random, topology)
    // Object stores and asynchronous primaries have the only copy of recent writes. The scenarios cover the former.
    const hasOnlyCopy = fault.spec.target.startsWith('objects.') || topology.commit !== 'quorum'
    if (fault.spec.kind === 'disk-loss' && hasOnlyCopy) return null
    return needsDormant(topology, fault.spec) ? null : fault
  },
  mustSurvive: (topology, faults) => topology.commit === 'quorum' && isSurvivable(topology, faults),
  fuzzScenarios: referenceScenarios,
} satisfies Partial<Stack<ReferenceTopology>>
