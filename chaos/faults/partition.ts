// Links are cut while everything keeps running: of a region, one way, between groups, around a bridge, all the time or flapping.
import { endsOf, readTarget } from '#protocol/fault-target.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { isArea, type Layout } from '#protocol/layout.ts'
import { exactMs } from '#runtime/exact-ms.ts'
import type { FaultHandler, Flaw } from '../fault.ts'
import { cutChanges, describeCut, proveCut, seeDelivery } from '../proof/cut.ts'
import { lastsMs } from '../lease.ts'
import { linksStay } from '../proof/sight.ts'
import { cutOf, eachLink, linkName, regionsOfLinks, unlessUnread } from '../proof/targets.ts'
import { changeLinks, linkChanges, removeLinkChange } from '#world/view/wan-calls.ts'

function flaws(layout: Layout, fault: Extract<FaultSpec, { kind: 'partition' }>): readonly Flaw[] {
  const { target, clients, flap } = fault
  const found = JSON.stringify(target)
  const read = readTarget(target)
  const flaws: Flaw[] = []
  if (clients !== undefined && read.form !== 'region')
    flaws.push({
      key: 'clients',
      expected: 'expected clients with target "region X" only: all other targets name the sites that they cut',
      found: `clients: ${clients} with ${found}`,
    })
  const links = unlessUnread(() => eachLink(cutOf(layout, target, clients ?? 'cut').cut), null)
  if (links?.length === 0 && 'region' in read)
    flaws.push({
      key: 'target',
      expected: 'expected a target that cuts a link: this world has too few regions for this one',
      found,
    })
  if (links !== null && links.length > 0 && links.every(({ from, to }) => isArea(layout, from) && isArea(layout, to)))
    flaws.push({
      key: 'target',
      expected: 'expected a region on one side at least: client areas do not talk to each other',
      found,
    })
  const named = endsOf(read)
  const twice = named.find((site, index) => named.indexOf(site) !== index)
  if (twice !== undefined)
    flaws.push({
      key: 'target',
      expected: read.form === 'one-way' ? 'expected a link between two sites' : 'expected each site in one group',
      found: `${twice} twice in ${found}`,
    })
  if (flap !== undefined && (fault.for ?? Infinity) <= flap.down)
    flaws.push({
      key: 'for',
      expected: `expected more than flap.down (${exactMs(flap.down)}): the links would never be up`,
      found: exactMs(fault.for ?? 0),
    })
  return flaws
}

export const partition: FaultHandler<'partition'> = {
  summary: 'links are cut: of a region, one way, between groups, or around a bridge; flapping if wanted',
  endsBy: 'the WAN',

  expected(_, spec) {
    const packets = spec.class === undefined ? 'packets' : `packets of class ${spec.class}`
    const when = spec.flap === undefined ? '' : `, ${spec.flap.down} ms down and ${spec.flap.up} ms up in turns`
    const stay = spec.clients === 'stay' ? ' Client areas still reach it.' : ''
    return `${packets} vanish without a word${when}: open connections hang, nothing is refused.${stay}`
  },

  touches: (layout, spec) => eachLink(cutOf(layout, spec.target, spec.clients ?? 'cut').cut).map(linkName),

  flaws,
  hits: (layout, target) => regionsOfLinks(layout, eachLink(cutOf(layout, target, 'cut').cut)),
  cuts: (layout, spec, linkClass) =>
    spec.flap === undefined && (spec.class ?? linkClass) === linkClass
      ? unlessUnread(() => eachLink(cutOf(layout, spec.target, spec.clients ?? 'cut').cut), [])
      : [],
  movesRole: 'without-majority',
  // Changes of links lie above each other: the healing of one leaves the others.
  holds: () => [],

  detail: (layout, spec) =>
    describeCut(cutOf(layout, spec.target, spec.clients ?? 'cut'), {
      class: spec.class,
      turns: spec.flap === undefined ? undefined : { onMs: spec.flap.down, offMs: spec.flap.up },
      expiresInMs: lastsMs(spec),
    }),

  async inject(world, entry) {
    const atNs = await changeLinks(world, cutChanges(entry))
    return { firstNs: atNs, lastNs: atNs }
  },

  prove: proveCut,

  endedIn: (_, entry, sight) => linksStay(entry, cutChanges(entry).length, sight),

  heal: (world, entry) => removeLinkChange(world, entry.id),

  async isHealed(world, entry) {
    const changes = await linkChanges(world)
    return changes.some((change) => change.id === entry.id) ? null : await seeDelivery(world, entry)
  },
}
