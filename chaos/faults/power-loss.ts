// A region loses power: its links are cut at one instant, its containers are frozen, and then they are killed. Volumes survive.
// Its clients keep running, and so do its pods, so that the names of the dead services still resolve.
import { type ContainerFacts, type Service, type Target, targetName } from '#protocol/service.ts'
import type { Topology } from '#protocol/topology.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { isElector } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { permanentOption, regionTarget } from '#protocol/faults.ts'
import { claimOn, describeClaims, noClaims, unclaimedTargets } from '#protocol/claims.ts'
import { faultDurationMs } from '#protocol/fault-lease.ts'
import { combineStatuses, containerFaultStatus, linkFaultStatus } from '#protocol/fault-status.ts'
import { regionOf } from '#protocol/fault-target.ts'
import { listServices } from '#world/registry.ts'
import { checkContainersRunning, containersInState, inspectContainers } from '../proof/containers.ts'
import { type Fault, FaultUnproven } from '../fault.ts'
import { thaw } from '../proof/pausing.ts'
import { cutChanges, proveCut, verifyDelivery } from '../proof/cut.ts'
import { containersOf, expandLinks, type Link, linkName, namespaceOwner, parseCutTarget } from '../proof/targets.ts'

/** Tearing containers down costs about a second of CPU time, which must not compete with the failover being measured. */
const killDelayMs = 2000

/** The cut outlasts the fault's expiry by up to this long, so that the watchdog can restart the pods first. */
const podRestartGraceMs = 30_000

const podsOf = (services: readonly Service[]): readonly Target[] =>
  services.filter(({ pod }) => pod !== undefined).map(namespaceOwner)

const isDead = ({ state }: ContainerFacts): boolean => state === 'exited' || state === 'dead'

/** A pod keeps the sockets of its dead service. After the cut it would deliver their queued data, which hides data loss. */
async function restartPods(world: RunningWorld, id: string, services: readonly Service[]): Promise<void> {
  if (podsOf(services).length === 0) return
  if ((await world.wan.linkChanges()).some((change) => change.id === id)) {
    const dead = new Set((await world.containers()).filter(isDead).map(targetName))
    for (const pod of podsOf(services.filter((each) => dead.has(targetName(each))))) await world.kill([pod])
  }
  await world.start(podsOf(services), 'normal')
}

/** Blocks or unblocks TCP in the services' running pods. */
async function switchPods(
  world: RunningWorld,
  services: readonly Service[],
  command: 'disconnect' | 'reconnect',
): Promise<void> {
  if (podsOf(services).length === 0) return
  for (const pod of await containersInState(world, podsOf(services), 'running')) {
    const { exitCode, stderr } = await world.exec(pod, ['firedrill-pod', command])
    if (exitCode !== 0) throw new FaultUnproven(`could not ${command} ${targetName(pod)}: ${stderr.trim()}`)
  }
}

/** Whether another voting site is running. Its dropped packets are the evidence for the cut. */
function hasRunningPeer(topology: Topology, facts: readonly ContainerFacts[], region: Region): boolean {
  return facts.some(
    ({ site, state }) => site !== null && isElector(topology, site) && site !== region && state === 'running',
  )
}

/** Links between regions usually carry heartbeats, so verifying only those adds little traffic during a failover. */
const isBetweenRegions =
  (topology: Topology) =>
  ({ from, to }: Link): boolean =>
    isElector(topology, from) && isElector(topology, to)

const options = {
  permanent: permanentOption,
}

export const powerLoss: Fault<Topology, typeof options> = {
  kind: 'power-loss',
  target: regionTarget,
  options,
  examples: [{ target: 'region b' }],
  summary: "cut a region's links, then kill its containers; disks are preserved",
  endsBy: 'the WAN (links) and the watchdog (containers)',
  touches: (topology, spec) => {
    const links = expandLinks(parseCutTarget(topology, spec.target, 'cut').cut).map(linkName)
    return [...containersOf(topology, regionOf(topology, spec.target)).map(targetName), ...links]
  },

  validate: (_, spec) =>
    spec.permanent === true && spec.for !== undefined
      ? [{ key: 'permanent', expected: 'expected a runbook fault without "for"', found: 'a fault that expires' }]
      : [],
  affectedRegions: (topology, target) => [regionOf(topology, target)],
  takesRegion: true,
  claims: (topology, target) => containersOf(topology, regionOf(topology, target)).map(claimOn('dead')),

  detail: (topology, spec) => ({
    ...parseCutTarget(topology, spec.target, 'cut'),
    expiresInMs: faultDurationMs(spec) + (podsOf(listServices(topology)).length > 0 ? podRestartGraceMs : 0),
  }),

  async inject(world, entry) {
    const region = regionOf(world.topology, entry.target)
    const targets = containersOf(world.topology, region)
    const running = await containersInState(world, targets, 'running')
    // A world with a single site has no links.
    const changes = cutChanges(entry)
    const firstNs = await (changes.length === 0 ? world.wan.clockNs() : world.wan.changeLinks(changes))
    // A container that cannot be frozen is already cut off, and is killed with the others.
    const [freezing] = await Promise.allSettled([world.pause(running)])
    const frozenNs = await world.wan.clockNs()
    // Docker thaws a container to kill it, and child processes would answer the local client until PID 1 has exited.
    await switchPods(world, targets, 'disconnect')
    // A short fault must be complete before it expires, and a single region has no failover to protect.
    const remainingMs = Number(BigInt(entry.expiresNs) - frozenNs) / 1e6
    if (remainingMs > 3 * killDelayMs && world.topology.regions.length > 1) await world.sleep(killDelayMs)
    const isInForce = async (): Promise<boolean> =>
      (await world.wan.readLedger()).some(({ id, healing }) => id === entry.id && healing !== true)
    // One at a time: Docker 20.10 can deadlock when containers of one network end at once (moby/moby issue 46661).
    for (const target of targets) if (await isInForce()) await world.kill([target])
    return { firstNs, lastNs: freezing.status === 'fulfilled' ? frozenNs : await world.wan.clockNs() }
  },

  async prove(world, entry) {
    const region = regionOf(world.topology, entry.target)
    const facts = await inspectContainers(world, containersOf(world.topology, region))
    const alive = facts.filter((each) => !isDead(each)).map(targetName)
    if (alive.length > 0)
      throw new FaultUnproven(`could not power off region ${region}; still running: ${alive.join(', ')}`)
    const cut = hasRunningPeer(world.topology, await world.containers(), region)
      ? await proveCut(world, entry, isBetweenRegions(world.topology))
      : 'and no other region is running to send packets to it'
    return `no container of region ${region} runs, ${cut}`
  },

  endedIn: (topology, entry, snapshot) =>
    combineStatuses([
      linkFaultStatus(entry, cutChanges(entry).length, snapshot),
      containerFaultStatus(containersOf(topology, regionOf(topology, entry.target)), 'dead', snapshot),
    ]),

  async heal(world, entry, claimOwners = noClaims) {
    const all = containersOf(world.topology, regionOf(world.topology, entry.target))
    const targets = unclaimedTargets(all, 'dead', claimOwners)
    // An interrupted injection leaves frozen containers.
    await thaw(world, targets, claimOwners)
    await restartPods(world, entry.id, targets)
    await switchPods(world, all, 'reconnect')
    await world.wan.removeLinkChange(entry.id)
    await world.start(targets)
  },

  async isHealed(world, entry, claimOwners = noClaims) {
    const region = regionOf(world.topology, entry.target)
    const all = containersOf(world.topology, region)
    const free = unclaimedTargets(all, 'dead', claimOwners)
    if ((await checkContainersRunning(world, free)) !== null) return null
    const changes = await world.wan.linkChanges()
    if (changes.some((change) => change.id === entry.id)) return null
    const delivery = await verifyDelivery(world, entry, isBetweenRegions(world.topology))
    if (delivery === null) return null
    const containers = free.length === all.length ? 'all containers' : 'all other containers'
    return `${containers} of region ${region} run, ${delivery}${describeClaims(all, 'dead', claimOwners)}`
  },

  generate: (random, topology) => ({
    spec: { kind: 'power-loss', target: `region ${random.pickFavoring(topology.home, topology.regions)}` },
    lastsMs: random.between(2000, 6000, 500),
  }),
  takesMs: { inject: 1500, heal: 6000 },
}
