// Generates one random fault of a given kind in runbook syntax, so that it can be saved and replayed.
import type { z } from 'zod'
import type { faultSpec } from '#protocol/faults.ts'
import { areasOf, hostsOf, sitesOf } from '#protocol/layout.ts'
import { type LinkClass, linkClasses, type Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'

/** The fault kinds that the fuzzer uses: those that force the control plane to make a decision. */
export const fuzzedKinds = [
  'power-loss',
  'partition',
  'region-freeze',
  'postgres-crash',
  'link-degrade',
  'container-kill',
] as const
export type FuzzedKind = (typeof fuzzedKinds)[number]

/** A fault in runbook syntax. */
export type FuzzFaultInput = Extract<z.input<typeof faultSpec>, { kind: FuzzedKind }>

type WithoutId<Input> = Input extends unknown ? Omit<Input, 'id' | 'for'> : never
export interface GeneratedFault {
  readonly spec: WithoutId<FuzzFaultInput>
  /** Time from injection to heal. */
  readonly lastsMs: number
}

/** Killing only these services must cause neither a failover nor an outage. */
const harmlessServices = ['kafka', 'redis', 'bridge', 'dns'] as const

/** Picks a region, with a bias toward the initial primary. */
function region(random: SeededRandom, { regions, home }: Topology): Region {
  return random.withProbability(0.5) ? home : random.pick(regions)
}

/** Traffic classes that every region sends. A cut of any other class might drop no packets and could not be verified. */
function classesOf(topology: Topology): readonly LinkClass[] {
  return linkClasses.filter(
    (each) => each === 'control' || topology.regions.every((site) => each in hostsOf(topology, site)),
  )
}

function powerLoss(random: SeededRandom, topology: Topology): GeneratedFault {
  return {
    spec: { kind: 'power-loss', target: `region ${region(random, topology)}` },
    lastsMs: random.between(2000, 6000, 500),
  }
}

function partition(random: SeededRandom, topology: Topology): GeneratedFault {
  const linkClass = random.withProbability(0.4) ? random.pick(classesOf(topology)) : null
  const target = `region ${region(random, topology)}`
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

function freeze(random: SeededRandom, topology: Topology): GeneratedFault {
  return {
    spec: { kind: 'region-freeze', target: `region ${region(random, topology)}` },
    lastsMs: random.between(500, 7000, 500),
  }
}

function postgresCrash(random: SeededRandom, topology: Topology): GeneratedFault {
  return {
    // Optional, because a node with an interrupted rebuild has no postmaster to kill.
    spec: { kind: 'postgres-crash', target: `region ${region(random, topology)}`, optional: true },
    lastsMs: random.between(500, 4000, 500),
  }
}

/** Mild degradation that must not affect service. */
function poorLink(random: SeededRandom): Pick<GeneratedFault['spec'] & { kind: 'link-degrade' }, 'jitter' | 'loss'> {
  return { jitter: random.between(0, 0.1, 0.05), loss: random.pick([0.002, 0.005, 0.01]) }
}

function linkDegrade(random: SeededRandom, topology: Topology): GeneratedFault {
  const lastsMs = random.between(2000, 8000, 500)
  if (random.withProbability(0.3))
    return { spec: { kind: 'link-degrade', target: 'all', ...poorLink(random), background: true }, lastsMs }
  const isBetweenRegions = random.withProbability(0.7) && topology.regions.length > 1
  const [from, to] = random.shuffle(isBetweenRegions ? topology.regions : sitesOf(topology))
  const target = `${from} ${random.pick(['->', '<->'])} ${to}`
  const linkClass = random.withProbability(0.3) ? random.pick(classesOf(topology)) : null
  const degradation = random.pick([
    { loss: 1 },
    { loss: random.pick([0.05, 0.2, 0.5]) },
    { delay: `${random.between(100, 600, 50)}ms`, jitter: random.pick([0, 0.5, 1]) },
    { reorder: random.pick([0.05, 0.3]) },
    { bandwidth: random.pick(['64kbit', '500kbit', '2Mbit']) },
  ])
  return {
    spec: { kind: 'link-degrade', target, ...degradation, ...(linkClass === null ? {} : { class: linkClass }) },
    lastsMs,
  }
}

function containerKill(random: SeededRandom, topology: Topology): GeneratedFault {
  const signal = random.withProbability(0.75) ? 'kill' : 'stop'
  const lastsMs = random.between(1000, 7000, 500)
  const site = region(random, topology)
  const hosts = hostsOf(topology, site)
  const harmless: readonly string[] = harmlessServices.filter((each) => each in hosts)
  const vital = Object.keys(hosts).filter((each) => !harmless.includes(each))
  const shape = random.between(0, 9)
  if (shape === 0)
    return { spec: { kind: 'container-kill', target: `glb.${random.pick(areasOf(topology))}`, signal }, lastsMs }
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

const generators: Readonly<Record<FuzzedKind, (random: SeededRandom, topology: Topology) => GeneratedFault>> = {
  'power-loss': powerLoss,
  partition,
  'region-freeze': freeze,
  'postgres-crash': postgresCrash,
  'link-degrade': linkDegrade,
  'container-kill': containerKill,
}

export function generateFault(random: SeededRandom, kind: FuzzedKind, topology: Topology): GeneratedFault {
  return generators[kind](random, topology)
}
