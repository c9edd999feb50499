// A region loses power: its links are cut at one instant, its containers are frozen, and then they are killed. Volumes survive.
import type { ContainerFacts } from '#world/running-world.ts'
import { factsOf, notRunning } from '../proof/containers.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { heldWords, holdOn, nothingHeld, released } from '../held.ts'
import { lastsMs } from '../lease.ts'
import { thaw } from '../proof/pausing.ts'
import { containersStay, linksStay, together } from '../proof/sight.ts'
import { cutChanges, describeCut, proveCut, seeDelivery } from '../proof/cut.ts'
import { containersOf, cutOf, eachLink, type Link, linkName, nameOf, regionOf } from '../proof/targets.ts'
import { changeLinks, clockNs, linkChanges, readLedger, removeLinkChange } from '#world/view/wan-calls.ts'
import { isElector, type Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'

/** Tearing containers down costs about a second of CPU time, which must not compete with the failover being measured. */
const killDelayMs = 2000

function notIn(facts: readonly ContainerFacts[], region: Region, states: readonly string[]): readonly string[] {
  return facts.filter((each) => each.site === region && !states.includes(each.state)).map(nameOf)
}

/** Somebody whose heartbeats can be seen to be dropped. */
function isAnybodyElse(layout: Layout, facts: readonly ContainerFacts[], region: Region): boolean {
  return facts.some(
    ({ site, state }) => site !== null && isElector(layout, site) && site !== region && state === 'running',
  )
}

/** The heartbeats of regions show what becomes of their links, so nothing has to be sent in the midst of a failover. */
const isBetweenRegions =
  (layout: Layout) =>
  ({ from, to }: Link): boolean =>
    isElector(layout, from) && isElector(layout, to)

export const powerLoss: FaultHandler<'power-loss'> = {
  summary: 'a region loses power: its links go dark, then its containers are killed; disks survive',
  endsBy: 'the WAN (links) and the guard (containers)',
  expected: (_, spec) =>
    `${spec.target} is dark: nothing in it runs or is reached; if it was primary and there is another region, that takes over`,
  touches: (layout, spec) => {
    const links = eachLink(cutOf(layout, spec.target, 'cut').cut).map(linkName)
    return [...containersOf(layout, regionOf(layout, spec.target)).map(nameOf), ...links]
  },

  hits: (layout, target) => [regionOf(layout, target)],
  takesRegion: 'dead',
  holds: (layout, target) => containersOf(layout, regionOf(layout, target)).map(holdOn('dead')),

  detail: (layout, spec) => describeCut(cutOf(layout, spec.target, 'cut'), { expiresInMs: lastsMs(spec) }),

  async inject(world, entry) {
    const region = regionOf(world.topology, entry.target)
    const targets = containersOf(world.topology, region)
    const running = (await factsOf(world, targets)).filter(({ state }) => state === 'running')
    const firstNs = await changeLinks(world, cutChanges(entry))
    // A container that cannot be frozen is already cut off, and is killed with the others.
    const [freezing] = await Promise.allSettled([world.pause(running)])
    const frozenNs = await clockNs(world)
    // A short fault must be complete before it expires, and a single region has no failover to protect.
    const remainingMs = Number(BigInt(entry.expiresNs) - frozenNs) / 1e6
    if (remainingMs > 3 * killDelayMs && world.topology.regions.length > 1) await world.sleep(killDelayMs)
    const isInForce = async (): Promise<boolean> =>
      (await readLedger(world)).some(({ id, healing }) => id === entry.id && healing !== true)
    // One at a time: Docker 20.10 can deadlock when containers of one network end at once (moby/moby issue 46661).
    for (const target of targets) if (await isInForce()) await world.kill([target])
    return { firstNs, lastNs: freezing.status === 'fulfilled' ? frozenNs : await clockNs(world) }
  },

  async prove(world, entry) {
    const region = regionOf(world.topology, entry.target)
    const facts = await world.containers()
    const alive = notIn(facts, region, ['exited', 'dead'])
    if (alive.length > 0)
      throw new FaultUnproven(`expected region ${region} without power, saw ${alive.join(', ')} run`)
    const cut = isAnybodyElse(world.topology, facts, region)
      ? await proveCut(world, entry, isBetweenRegions(world.topology))
      : 'and no other region is there to send to it'
    return `no container of region ${region} runs, ${cut}`
  },

  endedIn: (layout, entry, sight) =>
    together([
      linksStay(entry, cutChanges(entry).length, sight),
      containersStay(containersOf(layout, regionOf(layout, entry.target)), 'dead', sight),
    ]),

  async heal(world, entry, held = nothingHeld) {
    const targets = released(containersOf(world.topology, regionOf(world.topology, entry.target)), 'dead', held)
    // An interrupted injection leaves frozen containers.
    await thaw(world, targets, held)
    await removeLinkChange(world, entry.id)
    await world.start(targets)
  },

  async isHealed(world, entry, held = nothingHeld) {
    const region = regionOf(world.topology, entry.target)
    const all = containersOf(world.topology, region)
    const free = released(all, 'dead', held)
    if ((await notRunning(world, free)) !== null) return null
    const changes = await linkChanges(world)
    if (changes.some((change) => change.id === entry.id)) return null
    const delivery = await seeDelivery(world, entry, isBetweenRegions(world.topology))
    if (delivery === null) return null
    const containers = free.length === all.length ? 'all containers' : 'all other containers'
    return `${containers} of region ${region} run, ${delivery}${heldWords(all, 'dead', held)}`
  },
}
