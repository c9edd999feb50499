// Generates one random fault of a given kind in runbook syntax, so that it can be saved and replayed.
import { claimsOf, parseClaim } from '#chaos/conflicts.ts'
import { isMomentary } from '#chaos/fault.ts'
import { carriesClass } from '#chaos/faults/link-degrade.ts'
import { containersOf, targetableServices } from '#chaos/proof/targets.ts'
import { targetName } from '#protocol/service.ts'
import { nominalTarget, TargetUnresolved } from '#harness/runbook/role-targets.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { sitesOf } from '#protocol/layout.ts'
import type { LinkClass, Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'
import type { FaultSettings } from '#protocol/faults.ts'
import { faultOf, touchedBy } from '#chaos/library.ts'

export interface GeneratedFault {
  readonly spec: FaultSettings & { readonly kind: string }
  /** Time from injection to heal. */
  readonly lastsMs: number
}

/** Picks a region, with a bias toward the initial primary. */
export function pickRegion(random: SeededRandom, { regions, home }: Topology): Region {
  return random.withProbability(0.5) ? home : random.pick(regions)
}

export function powerLoss(random: SeededRandom, topology: Topology): GeneratedFault {
  return {
    spec: { kind: 'power-loss', target: `region ${pickRegion(random, topology)}` },
    lastsMs: random.between(2000, 6000, 500),
  }
}

export function freeze(random: SeededRandom, topology: Topology): GeneratedFault {
  return {
    spec: { kind: 'region-freeze', target: `region ${pickRegion(random, topology)}` },
    lastsMs: random.between(500, 7000, 500),
  }
}

/** Mild degradation that must not affect service. */
function poorLink(random: SeededRandom): { jitter: number; loss: number } {
  return { jitter: random.between(0, 0.1, 0.05), loss: random.pick([0.002, 0.005, 0.01]) }
}

export function linkDegrade(
  random: SeededRandom,
  topology: Topology,
  classes: readonly LinkClass[] = [],
): GeneratedFault {
  const lastsMs = random.between(2000, 8000, 500)
  if (random.withProbability(0.3))
    return { spec: { kind: 'link-degrade', target: 'all', ...poorLink(random), background: true }, lastsMs }
  const isBetweenRegions = random.withProbability(0.7) && topology.regions.length > 1
  const [from, to] = random.shuffle(isBetweenRegions ? topology.regions : sitesOf(topology))
  const target = `${from} ${random.pick(['->', '<->'])} ${to}`
  const linkClass = random.withProbability(0.3) && classes.length > 0 ? random.pick(classes) : null
  const degradation = random.pick([
    { loss: 1 },
    { loss: random.pick([0.05, 0.2, 0.5]) },
    { delay: `${random.between(100, 600, 50)}ms`, jitter: random.pick([0, 0.5, 1]) },
    { reorder: random.pick([0.05, 0.3]) },
    { bandwidth: random.pick(['64kbit', '500kbit', '2Mbit']) },
  ])
  const hasClass = linkClass !== null && carriesClass(topology, target, linkClass)
  return {
    spec: { kind: 'link-degrade', target, ...degradation, ...(hasClass && { class: linkClass }) },
    lastsMs,
  }
}

export function isolateRegion(random: SeededRandom, topology: Topology): GeneratedFault {
  return {
    spec: { kind: 'partition', target: `region ${pickRegion(random, topology)}` },
    lastsMs: random.between(1000, 8000, 500),
  }
}

export function killService(random: SeededRandom, topology: Topology): GeneratedFault {
  const local = containersOf(topology, pickRegion(random, topology))
  const target = targetName(random.pick(local.length > 0 ? local : targetableServices(topology)))
  const signal = random.withProbability(0.75) ? 'kill' : 'stop'
  return { spec: { kind: 'container-kill', target, signal }, lastsMs: random.between(1000, 7000, 500) }
}

/**
 * Returns the containers that a fault kills, pauses or crashes a process in. A schedule allows one such fault per container
 * at a time, so that each fault can be verified separately.
 */
export function claimedContainers(topology: Topology, spec: GeneratedFault['spec']): ReadonlySet<string> {
  const handler = faultOf(topology, spec.kind)
  if (isMomentary(handler)) return new Set(touchedBy(topology, parseFault({ id: 'generated', ...spec })))
  return new Set(claimsOf(topology, spec).map((claim) => parseClaim(claim).resource))
}

const roles = ['primary', 'a standby', 'region of primary', 'region of a standby', 'region second-standby']

/** Replaces a target with the role that it has while the primary is in the home region, if it has one. */
export function withRoleTarget(topology: Topology, spec: GeneratedFault['spec']): GeneratedFault['spec'] {
  const role = roles.find((target) => {
    try {
      return nominalTarget(topology, { kind: spec.kind, target }).target === spec.target
    } catch (error) {
      if (error instanceof TargetUnresolved) return false
      throw error
    }
  })
  return { ...spec, target: role ?? spec.target } as GeneratedFault['spec']
}
