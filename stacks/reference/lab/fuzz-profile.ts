// Random faults for the reference stack: those that force its control plane to make a decision.
import { regionOf, servicesOf } from '#chaos/proof/targets.ts'
import { freeze, type GeneratedFault, linkDegrade, pickRegion, powerLoss } from '#harness/lab/fuzz/faults.ts'
import type { FuzzProfile } from '#harness/lab/stack-lab.ts'
import { isRemoteArea, majorityOf } from '#protocol/layout.ts'
import { hostsOf } from '#protocol/reference/hosts.ts'
import { defaultPattern } from '#protocol/reference/patterns/patterns.ts'
import type { ReferenceTopology } from '#protocol/reference/topology.ts'
import { type LinkClass, linkClasses, type Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { steeringContainers } from '#world/steering/modes.ts'
import { hasStandbySize } from '../control/sizes.ts'

/** Killing only these services must cause neither a failover nor an outage. */
const harmlessServices = ['kafka', 'redis', 'bridge', 'dns'] as const

function servicesIn(topology: Topology, region: Region): readonly string[] {
  const steering = steeringContainers(topology).filter(({ site }) => site === region)
  return [...Object.keys(hostsOf(topology, region)), ...steering.map(({ service }) => service)]
}

/** Traffic classes that every region sends. A cut of any other class might drop no packets and could not be verified. */
function classesOf(topology: Topology): readonly LinkClass[] {
  return linkClasses.filter(
    (each) =>
      each === 'control' ||
      topology.regions.every((site) => servicesIn(topology, site).includes(each === 'replication' ? 'postgres' : each)),
  )
}

function partition(random: SeededRandom, topology: Topology): GeneratedFault {
  const linkClass = random.withProbability(0.4) ? random.pick(classesOf(topology)) : null
  const target = `region ${pickRegion(random, topology)}`
  const clients = random.pick(['cut', 'stay'] as const)
  return {
    spec: {
      kind: 'partition',
      target,
      // There is little app traffic between regions, so cut the clients too. Otherwise the cut could not be verified.
      clients: linkClass === 'app' ? 'cut' : clients,
      ...(linkClass === null ? {} : { class: linkClass }),
      // Cutting only Kafka traffic must not cause a failover.
      ...(linkClass === 'kafka' ? { background: true } : {}),
    },
    lastsMs: random.between(1000, 8000, 500),
  }
}

function postgresCrash(random: SeededRandom, topology: Topology): GeneratedFault {
  return {
    // Optional, because a node with an interrupted rebuild has no postmaster to kill.
    spec: { kind: 'postgres-crash', target: `region ${pickRegion(random, topology)}`, optional: true },
    lastsMs: random.between(500, 4000, 500),
  }
}

function containerKill(random: SeededRandom, topology: Topology): GeneratedFault {
  const signal = random.withProbability(0.75) ? 'kill' : 'stop'
  const lastsMs = random.between(1000, 7000, 500)
  const site = pickRegion(random, topology)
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
  // Controllers do not monitor client connectivity, so cutting only app or DNS traffic causes no failover.
  if (spec.kind === 'partition' && (spec.class === 'app' || spec.class === 'dns')) return null
  if (spec.kind !== 'container-kill') return [regionOf(topology, spec.target)]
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

export function referenceFuzzProfile(topology: ReferenceTopology): FuzzProfile {
  const { pattern, steering, commit, home } = topology
  if (hasStandbySize(topology))
    throw new EnvironmentError(
      `a soak or fuzz test cannot use ${pattern}, because its faults need running standbys and a failover would leave them scaled up. Use a pattern with full-size regions, such as ${defaultPattern}`,
    )
  return {
    generators: [
      { kind: 'power-loss', generate: powerLoss },
      { kind: 'partition', generate: partition },
      { kind: 'region-freeze', generate: freeze },
      { kind: 'postgres-crash', generate: postgresCrash },
      { kind: 'link-degrade', generate: (random) => linkDegrade(random, topology, classesOf(topology)) },
      { kind: 'container-kill', generate: containerKill },
    ],
    usesRoles: false,
    timeScale: 1,
    settings: {
      topology: { pattern, steering, commit, home },
      objectives: commit === 'quorum' ? { rpo: '0s' } : {},
      'steady-state-hypothesis': { 'success-rate': '>= 95%', p99: '<= 3s' },
    },
    // Generous, because machines vary and fuzzing does not test recovery time.
    within: { steady: 40_000, resynced: 60_000 },
    maxRunMs: 60_000,
    mustSurvive: (faults) => commit === 'quorum' && isSurvivable(topology, faults),
  }
}
