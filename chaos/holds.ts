// Two faults that hold one thing: either each can be healed alone, or the second is refused.
import { readTarget } from '#protocol/fault-target.ts'
import type { FaultKind, FaultSpec } from '#protocol/faults.ts'
import type { Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { LedgerEntry } from '#protocol/wan.ts'
import { dormantIn, halvedIn, smallIn } from '#world/view/sizes.ts'
import { type Held, type Hold, holdOn, type SharedVerb, type Verb } from './held.ts'
import { handlerOf } from './library.ts'
import { nameOf, servicesOf, unlessUnread } from './proof/targets.ts'

const shared: readonly string[] = ['paused', 'dead', 'hung'] satisfies readonly SharedVerb[]

/** What is told of two that exclude each other. */
const words: Readonly<Record<Verb, string>> = {
  paused: 'pauses',
  dead: 'kills',
  hung: 'hangs',
  cpu: 'sets the processors of',
  memory: 'sets the memory of',
  clock: 'sets the clock of',
  disk: 'fills the disk of',
  dns: 'breaks the answers of',
  broken: 'breaks the',
  member: 'takes the disk of a member of',
}

interface Parsed {
  readonly verb: Verb
  readonly thing: string
}

function parse(hold: Hold): Parsed {
  const at = hold.indexOf(':')
  return { verb: hold.slice(0, at) as Verb, thing: hold.slice(at + 1) }
}

/** A container is in one state; its processors, its clock and so on are other things. */
function excludes(one: Parsed, other: Parsed): boolean {
  if (one.thing !== other.thing) return false
  const bothStates = shared.includes(one.verb) && shared.includes(other.verb)
  return bothStates ? one.verb !== other.verb : one.verb === other.verb
}

export type Holder = Pick<FaultSpec, 'kind' | 'target' | 'id'>

/** Of an entry of a version that knows more kinds it is not known what it holds. */
export function holdsOf(
  layout: Layout,
  { kind, target }: { readonly kind: string; readonly target: string },
): readonly Hold[] {
  return unlessUnread(() => handlerOf(kind).holds(layout, target), [])
}

const described = ({ kind, target, id }: Holder): string => `${kind} of ${target} (${id})`

/** Why two faults can't be in force at the same time, with both names; null if they can. */
export function conflictOf(layout: Layout, one: Holder, other: Holder): string | null {
  const held = holdsOf(layout, one).map(parse)
  for (const wanted of holdsOf(layout, other).map(parse)) {
    const hold = held.find((each) => excludes(each, wanted))
    if (hold === undefined) continue
    const [does, would] = [words[hold.verb], words[wanted.verb]]
    const what =
      does === would
        ? `both ${does.replace(/^(\w+)s\b/, '$1')} ${hold.thing}`
        : `one ${does} ${hold.thing}, the other ${would} it`
    return `${described(one)} and ${described(other)} exclude each other: ${what}; heal one before the other begins`
  }
  return null
}

/** What of the ledger excludes a fault; null: nothing. One that is just being healed may still undo what is done to the same thing. */
export function conflictIn(layout: Layout, entries: readonly LedgerEntry[], wanted: Holder): string | null {
  for (const entry of entries) {
    const conflict = conflictOf(layout, { ...entry, kind: entry.kind as FaultKind }, wanted)
    if (conflict !== null) return conflict
    const own = holdsOf(layout, wanted)
    const both = entry.healing === true ? holdsOf(layout, entry).find((each) => own.includes(each)) : undefined
    if (both !== undefined)
      return `${entry.kind} of ${entry.target} (${entry.id}), which is being healed just now, still has ${parse(both).thing}; wait for that`
  }
  return null
}

/** What other faults than this one hold, or all (`id: null`). Those that are being healed hold nothing: of two heals side by side the later one lets go. */
export function heldByOthers(layout: Layout, entries: readonly LedgerEntry[], id: string | null): Held {
  const others = entries.filter((each) => each.id !== id && each.healing !== true)
  return new Map(others.flatMap((each) => holdsOf(layout, each).map((hold) => [hold, each.id] as const)))
}

function standbyHolds(topology: Topology, standbys: readonly Region[]): readonly Hold[] {
  return [
    ...dormantIn(topology, standbys).map(holdOn('dead')),
    ...smallIn(topology, standbys).map(holdOn('cpu')),
    ...halvedIn(topology, standbys).map(holdOn('memory')),
  ]
}

/** What the provisioner holds while these regions are at their standby size: no heal starts a dormant container. */
export function heldByProvisioner(topology: Topology, standbys: readonly Region[]): Held {
  return new Map(standbyHolds(topology, standbys).map((hold) => [hold, 'the provisioner']))
}

/** Why a fault can't be while these regions are at their standby size, such as `app.b is dormant in pilot-light`; null if it can. */
export function standbyConflict(
  topology: Topology,
  standbys: readonly Region[],
  wanted: Pick<FaultSpec, 'kind' | 'target'>,
): string | null {
  const isOfServices = readTarget(wanted.target).form === 'services'
  const named = isOfServices ? unlessUnread(() => servicesOf(topology, wanted.target), []).map(nameOf) : []
  const own = holdsOf(topology, wanted).map(parse)
  const hold = standbyHolds(topology, standbys)
    .map(parse)
    .find((each) => (each.verb === 'dead' && named.includes(each.thing)) || own.some((one) => excludes(each, one)))
  if (hold === undefined) return null
  return `${hold.thing} ${hold.verb === 'dead' ? 'is dormant' : 'has its size from the provisioner'} in ${topology.pattern}`
}
