// Current link state: stores the layers, handles flapping and expiry, and publishes the result to the shared table.
import type { Layout } from '#schema/topology/layout.ts'
import { linkClasses, type Site } from '#schema/topology/sites.ts'
import type { Counters, FilterCounters, LinkChange, LinksReply } from '#schema/world/wan.ts'
import type { WanSnapshot } from '#schema/world/wan-snapshot.ts'
import { monotonicMs, monotonicNs } from '#util/clock.ts'
import type { Log } from '#util/log.ts'
import { MalformedRequest } from '#util/malformed.ts'
import { EndedFaults } from './ended-faults.ts'
import {
  addLayers,
  effectiveSetting,
  activeLayers,
  isControlCut,
  nextTransitionMs,
  removeLayers,
  renewLayers,
  withoutExpired,
  type Layer,
} from './layers.ts'
import type { SharedTable } from './shared-table.ts'

const maxTimerMs = 2 ** 31 - 1

export class Links {
  readonly #layout: Layout
  readonly #table: SharedTable
  readonly #log: Log
  readonly #sinceNs = monotonicNs()
  readonly #ended = new EndedFaults()
  /**
   * The change that last used each filter, least recently assigned first. Filters are reused in this order, so that a
   * filter's counters can still be read after its change has ended.
   */
  readonly #filterUsers = new Map<number, { readonly change: LinkChange; readonly droppedBefore: number } | null>()
  #layers: readonly Layer[] = []
  #fenced: ReadonlySet<Site> = new Set()
  #timer: NodeJS.Timeout | undefined

  constructor(layout: Layout, table: SharedTable, log: Log) {
    this.#layout = layout
    this.#table = table
    this.#log = log
    for (const index of table.filters.keys()) this.#filterUsers.set(index, null)
    this.#apply()
  }

  /** Applies the changes atomically. Returns the monotonic time (ns) at which they took effect. */
  change(changes: readonly LinkChange[]): bigint {
    const before = this.#layers
    this.#assignFilters(changes.filter(({ filter }) => filter !== undefined))
    this.#layers = addLayers(before, changes, monotonicMs())
    const replaced = removedIds(before, this.#layers)
    const atNs = this.#apply()
    this.#ended.note(replaced, 'replaced', atNs)
    this.#log.info({ changes }, 'links changed')
    return atNs
  }

  #assignFilters(changes: readonly LinkChange[]): void {
    const free = [...this.#filterUsers].filter(([index]) => this.#filterChange(index, this.#layers) === undefined)
    if (changes.length > free.length) throw new MalformedRequest('too many faults between services; heal one first')
    for (const [index, user] of free)
      if (changes.some(({ id }) => id === user?.change.id)) this.#filterUsers.set(index, null)
    for (const change of changes) {
      const [index] = free.shift()!
      const droppedBefore = this.#table.counter(this.#table.filterFlow(index), 'dropped')
      this.#filterUsers.delete(index)
      this.#filterUsers.set(index, { change, droppedBefore })
      this.#table.filters[index]!.activate(change.filter!)
    }
  }

  #filterChange(index: number, layers: readonly Layer[]): LinkChange | undefined {
    return layers.find(({ change }) => change === this.#filterUsers.get(index)?.change)?.change
  }

  filterCounters(id: string): FilterCounters {
    const sum = { probes: 0, traffic: 0, dropped: 0 }
    for (const [index, user] of this.#filterUsers) {
      if (user?.change.id !== id) continue
      const { probes, traffic } = this.#table.filters[index]!.counts()
      sum.probes += probes
      sum.traffic += traffic
      sum.dropped += this.#table.counter(this.#table.filterFlow(index), 'dropped') - user.droppedBefore
    }
    return sum
  }

  /** Removes all changes with this id; there may be none. */
  heal(id: string): bigint {
    const before = this.#layers
    this.#layers = removeLayers(before, id)
    const removed = removedIds(before, this.#layers)
    const atNs = this.#apply()
    this.#ended.note(removed, 'removed', atNs)
    this.#log.info({ id }, 'links healed')
    return atNs
  }

  /** Resets the expiry of all remaining changes with this ID. */
  renew(id: string, expiresInMs: number): void {
    this.#layers = renewLayers(this.#layers, id, monotonicMs() + expiresInMs)
    this.#apply()
  }

  /** Replaces the set of fenced sites. */
  fence(fenced: ReadonlySet<Site>): bigint {
    this.#fenced = fenced
    return this.#apply()
  }

  isControlCut(site: Site): boolean {
    return isControlCut(this.#layout, activeLayers(this.#layers, monotonicMs()), this.#fenced, site)
  }

  summary(): WanSnapshot['links'] {
    const nowMs = monotonicMs()
    return {
      atNs: monotonicNs().toString(),
      sinceNs: this.#sinceNs.toString(),
      ended: this.#ended.latest(),
      layers: withoutExpired(this.#layers, nowMs).map(({ change, expiresAtMs }) =>
        expiresAtMs === null ? change : { ...change, expiresInMs: expiresAtMs - nowMs },
      ),
      fenced: [...this.#fenced],
    }
  }

  state(): LinksReply {
    const layers = activeLayers(this.#layers, monotonicMs())
    return {
      ...this.summary(),
      effective: this.#everyFlow((from, to, linkClass) => {
        const { ownBandwidth: _, ...setting } = effectiveSetting(
          this.#layout,
          layers,
          this.#fenced,
          from,
          to,
          linkClass,
        )
        return { from, to, class: linkClass, ...setting }
      }),
    }
  }

  counters(): Counters {
    const { sites } = this.#table
    return {
      atNs: monotonicNs().toString(),
      links: this.#everyFlow((from, to, linkClass) => {
        const flow = this.#table.flowIndex(sites.indexOf(from), sites.indexOf(to), linkClasses.indexOf(linkClass))
        return {
          from,
          to,
          class: linkClass,
          packets: this.#table.counter(flow, 'packets'),
          bytes: this.#table.counter(flow, 'bytes'),
          dropped: this.#table.counter(flow, 'dropped'),
          reordered: this.#table.counter(flow, 'reordered'),
        }
      }),
    }
  }

  #everyFlow<Value>(make: (from: Site, to: Site, linkClass: (typeof linkClasses)[number]) => Value): Value[] {
    const { sites } = this.#table
    return sites.flatMap((from) =>
      sites.filter((to) => to !== from).flatMap((to) => linkClasses.map((linkClass) => make(from, to, linkClass))),
    )
  }

  #apply(): bigint {
    const nowMs = monotonicMs()
    const before = this.#layers
    this.#layers = withoutExpired(before, nowMs)
    const layers = activeLayers(this.#layers, nowMs)
    this.#table.publish(
      (from, to, linkClass) => effectiveSetting(this.#layout, layers, this.#fenced, from, to, linkClass),
      this.#table.filters.map((_, index) => this.#filterChange(index, layers)?.set),
    )
    for (const [index, filter] of this.#table.filters.entries())
      if (this.#filterChange(index, this.#layers) === undefined) filter.deactivate()
    const atNs = monotonicNs()
    this.#ended.note(removedIds(before, this.#layers), 'expired', atNs)
    this.#setTimer(nowMs)
    this.#log.debug({ layers: this.#layers.length, fenced: this.#fenced.size }, 'links applied')
    return atNs
  }

  /** @param appliedMs the time for which the table was computed. A later time could skip a transition. */
  #setTimer(appliedMs: number): void {
    clearTimeout(this.#timer)
    const turnAtMs = nextTransitionMs(this.#layers, appliedMs)
    if (turnAtMs === null) return
    const inMs = Math.min(Math.max(turnAtMs - monotonicMs(), 0), maxTimerMs)
    this.#timer = setTimeout(() => this.#turn(), Math.ceil(inMs))
  }

  #turn(): void {
    const expired = this.#layers.length - withoutExpired(this.#layers, monotonicMs()).length
    this.#apply()
    if (expired > 0) this.#log.info({ expired }, 'link changes expired')
  }
}

function removedIds(before: readonly Layer[], after: readonly Layer[]): readonly string[] {
  const remaining = new Set(after)
  return before.filter((layer) => !remaining.has(layer)).map((layer) => layer.change.id)
}
