// Links get slow, lossy or narrow, for all traffic or one class of hosts.
import { z } from 'zod'
import { readTarget } from '#protocol/fault-target.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { baseDelayMs, type Layout } from '#protocol/layout.ts'
import { linkClasses } from '#protocol/sites.ts'
import { linkSetting, type LedgerEntry, type LinkChange, type LinkSetting } from '#protocol/wan.ts'
import { exactMs } from '#runtime/exact-ms.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { proveBandwidth, proveDelay, proveShare, seeRoundTrip, type Sample } from '../proof/degrade-proof.ts'
import { FaultUnproven, type FaultHandler, type Flaw } from '../fault.ts'
import { endsOf, runningNames } from '../proof/inside.ts'
import { lastsMs } from '../lease.ts'
import { linksStay } from '../proof/sight.ts'
import { eachLink, linkName, linksOf, regionsOfLinks } from '../proof/targets.ts'
import { effectiveOn } from '../proof/traffic.ts'
import { changeLinks, linkChanges, linksState, removeLinkChange } from '#world/view/wan-calls.ts'

const degradeDetail = z.object({
  target: z.string(),
  class: z.enum(linkClasses).optional(),
  set: linkSetting,
  expiresInMs: z.number(),
})
type Degrade = z.infer<typeof degradeDetail>

/** The first link of each direction between whose ends packets of the class can go. */
async function samplesOf(world: RunningWorld, detail: Degrade): Promise<readonly Sample[]> {
  const running = await runningNames(world)
  const usable = { source: (name: string) => running.has(name), host: (name: string) => running.has(name) }
  return linksOf(world.topology, detail.target).flatMap((set): readonly Sample[] => {
    for (const link of eachLink([set])) {
      const ends = endsOf(world.topology, link, detail.class, usable)
      if (ends !== null) return [{ link, ends, class: detail.class }]
    }
    return []
  })
}

/** The handshake covers both directions, the counters are those of one. */
async function prove(world: RunningWorld, entry: LedgerEntry): Promise<string> {
  const detail = degradeDetail.parse(entry.detail)
  const { set } = detail
  const samples = await samplesOf(world, detail)
  const [first] = samples
  if (first === undefined)
    throw new FaultUnproven(`expected running containers at both ends of ${entry.target}, saw none to measure with`)
  const state = await linksState(world)
  const seen: string[] = []
  for (const sample of samples) {
    const effective = effectiveOn(state, sample.link, sample.ends.class)
    for (const [field, value] of Object.entries(set)) {
      const found = effective?.[field as keyof LinkSetting]
      if (found !== value)
        throw new FaultUnproven(
          `expected ${field} ${String(value)} on ${linkName(sample.link)}, saw ${String(found)}: another change lies above`,
        )
    }
    if (set.loss !== undefined && set.loss > 0) seen.push(await proveShare(world, sample, 'dropped', set.loss))
    if (set.reorder !== undefined && set.reorder > 0)
      seen.push(await proveShare(world, sample, 'reordered', set.reorder))
    if (set.bandwidthBps !== undefined) seen.push(await proveBandwidth(world, sample, set.bandwidthBps))
  }
  if (set.delayMs !== undefined || (set.jitter !== undefined && set.jitter > 0))
    seen.unshift(await proveDelay(world, first, set))
  return seen.length === 0 ? `the WAN applies it to ${entry.target}` : seen.join('; ')
}

function words(spec: Extract<FaultSpec, { kind: 'link-degrade' }>): string {
  const percent = (share: number): string => `${Math.round(share * 1000) / 10} %`
  return [
    ...(spec.delay === undefined ? [] : [`${spec.delay} ms one way`]),
    ...(spec.jitter === undefined ? [] : [`delay that varies by ${percent(spec.jitter)}`]),
    ...(spec.loss === undefined ? [] : [`${percent(spec.loss)} of packets lost`]),
    ...(spec.reorder === undefined ? [] : [`${percent(spec.reorder)} of packets ahead of others`]),
    ...(spec.bandwidth === undefined ? [] : [`${spec.bandwidth / 1000} kbit/s at most`]),
  ].join(', ')
}

function flaws(layout: Layout, fault: Extract<FaultSpec, { kind: 'link-degrade' }>): readonly Flaw[] {
  const { target, delay, jitter, loss, reorder, bandwidth } = fault
  const flaws: Flaw[] = []
  if ([delay, jitter, loss, reorder, bandwidth].every((each) => each === undefined))
    flaws.push({
      key: null,
      expected: 'expected at least one of delay, jitter, loss, reorder, bandwidth',
      found: 'none',
    })
  else if ([delay, bandwidth].every((each) => each === undefined) && [jitter, loss, reorder].every((each) => !each))
    flaws.push({
      key: null,
      expected: 'expected a jitter, loss or reorder above 0: nothing else is changed',
      found: '0',
    })
  else if ([jitter, loss, reorder, bandwidth].every((each) => !each) && takesSo(layout, target, delay ?? -1))
    flaws.push({
      key: 'delay',
      expected:
        'expected another delay, or something else beside it: it stands in place of what these links take anyway',
      found: exactMs(delay ?? 0),
    })
  if (linksOf(layout, target).every(({ from, to }) => new Set([...from, ...to]).size === 1))
    flaws.push({ key: 'target', expected: 'expected a link between two sites', found: JSON.stringify(target) })
  return flaws
}

/** Whether each of the links takes so long anyway, one way. */
function takesSo(layout: Layout, target: string, ms: number): boolean {
  const links = eachLink(linksOf(layout, target))
  return links.length > 0 && links.every(({ from, to }) => baseDelayMs(layout, from, to) === ms)
}

export const linkDegrade: FaultHandler<'link-degrade'> = {
  summary: 'links get slow, jittery, lossy, narrow, or let packets overtake each other',
  endsBy: 'the WAN',
  expected: (_, spec) => `${words(spec)}${spec.class === undefined ? '' : `, for class ${spec.class} only`}`,
  touches: (layout, spec) =>
    readTarget(spec.target).form === 'all-links' ? ['all links'] : eachLink(linksOf(layout, spec.target)).map(linkName),

  flaws,
  hits: (layout, target) => regionsOfLinks(layout, eachLink(linksOf(layout, target))),
  cuts: (layout, spec, linkClass) =>
    spec.loss === 1 && (spec.class ?? linkClass) === linkClass ? eachLink(linksOf(layout, spec.target)) : [],
  movesRole: 'never',
  seenOn: (layout, target) => eachLink(linksOf(layout, target)),
  // Changes of links lie above each other: the healing of one leaves the others.
  holds: () => [],

  detail(_, spec) {
    const set: LinkSetting = {
      ...(spec.delay === undefined ? {} : { delayMs: spec.delay }),
      ...(spec.jitter === undefined ? {} : { jitter: spec.jitter }),
      ...(spec.loss === undefined ? {} : { loss: spec.loss }),
      ...(spec.reorder === undefined ? {} : { reorder: spec.reorder }),
      ...(spec.bandwidth === undefined ? {} : { bandwidthBps: spec.bandwidth }),
    }
    return {
      target: spec.target,
      set,
      expiresInMs: lastsMs(spec),
      ...(spec.class === undefined ? {} : { class: spec.class }),
    }
  },

  async inject(world, entry) {
    const detail = degradeDetail.parse(entry.detail)
    const changes = linksOf(world.topology, detail.target).map((link): LinkChange => ({
      id: entry.id,
      ...link,
      set: detail.set,
      expiresInMs: detail.expiresInMs,
      ...(detail.class === undefined ? {} : { class: detail.class }),
    }))
    const atNs = await changeLinks(world, changes)
    return { firstNs: atNs, lastNs: atNs }
  },

  prove,

  endedIn: (layout, entry, sight) =>
    linksStay(entry, linksOf(layout, degradeDetail.parse(entry.detail).target).length, sight),

  heal: (world, entry) => removeLinkChange(world, entry.id),

  async isHealed(world, entry) {
    const changes = await linkChanges(world)
    if (changes.some((change) => change.id === entry.id)) return null
    const [sample] = await samplesOf(world, degradeDetail.parse(entry.detail))
    const seen = sample === undefined ? null : await seeRoundTrip(world, sample)
    if (seen?.fits === false) return null
    return `the links ${entry.target} have their own settings again${seen === null ? '' : `; ${seen.sentence}`}`
  },
}
