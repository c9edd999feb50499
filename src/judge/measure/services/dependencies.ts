// Derives from the counted traffic who depends on whom, and which services can stand in for one another.
import type { Span } from '#schema/nanoseconds.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { type CallerTraffic, type Flow, loadClients, type TrafficCounter } from '#schema/record/traffic.ts'
import { policy } from '../../policy.ts'
import { firstIndex } from '../sorted.ts'
import { longestGapMs } from './recurrence.ts'

/** The count of one interval of about a second. */
export interface Reading {
  readonly endMs: number
  readonly count: number
}

/** The traffic from one service to one port of another. */
export interface Edge extends Flow, Pick<CallerTraffic, 'caller' | 'endsMs'> {}

export const intervalMs = 1000

/** Empty if no traffic was counted. */
export function edgesOf({ traffic }: { readonly traffic?: readonly CallerTraffic[] | undefined }): readonly Edge[] {
  return (traffic ?? []).flatMap(({ flows, ...own }) => flows.map((flow) => ({ ...own, ...flow })))
}

/** The services that call another one, without the load clients. */
export function callersIn(edges: readonly Edge[], name: string): readonly string[] {
  const calls = edges.filter(({ caller, callee }) => callee === name && caller !== loadClients)
  return [...new Set(calls.map(({ caller }) => caller))]
}

/** Adds up the intervals that end within the span. The edges must come from one pod. */
export function readingsOf(edges: readonly Edge[], counter: TrafficCounter, span: Span): readonly Reading[] {
  const endsMs = edges[0]?.endsMs ?? []
  const firstAfter = (atMs: number): number => firstIndex(endsMs.length, (index) => endsMs[index]! > atMs)
  const first = firstAfter(span.fromMs)
  return endsMs
    .slice(first, firstAfter(span.toMs))
    .map((endMs, index) => ({ endMs, count: edges.reduce((sum, edge) => sum + edge[counter][first + index]!, 0) }))
}

export function totalOf(edges: readonly Edge[], counter: TrafficCounter, span: Span): number {
  return edges.flatMap((edge) => readingsOf([edge], counter, span)).reduce((sum, { count }) => sum + count, 0)
}

/** The names that can be reached from the origins, including those. */
function connectedTo(
  origins: readonly string[],
  names: readonly string[],
  isLinked: (left: string, right: string) => boolean,
) {
  const found = new Set(origins)
  for (const known of found) for (const name of names) if (isLinked(known, name)) found.add(name)
  return [...found]
}

export const meanOf = (readings: readonly Reading[]): number =>
  readings.reduce((sum, { count }) => sum + count, 0) / readings.length

/**
 * Selects the traffic counter that shows that a dependency is in use. Replies are preferred, because even a hung
 * connection keeps retransmitting messages. Messages are used if the protocol has no replies after its handshake.
 */
function counterOfUse(edges: readonly Edge[], healthy: Span): TrafficCounter {
  const opened = readingsOf(edges, 'connections', healthy).map(({ count }) => count > 0)
  const followsHandshakes = (counter: TrafficCounter): boolean =>
    readingsOf(edges, counter, healthy).some(({ count }, index) => count > 0 && !opened[index] && !opened[index - 1])
  if (followsHandshakes('replies')) return 'replies'
  return followsHandshakes('messages') || totalOf(edges, 'replies', healthy) === 0 ? 'messages' : 'replies'
}

/** The use of a dependency that was recurring when a fault began. */
interface RecurringUse {
  readonly counter: TrafficCounter
  /** The intervals with traffic. */
  readonly used: readonly Reading[]
  /** The longest recent time between two uses. */
  readonly gapMs: number
}

/** Null if the traffic had ended by that time, as that of a service which needs a dependency only at startup. */
export function findRecurringUse(
  { sinceMs }: ObservedService,
  edges: readonly Edge[],
  atMs: number,
): RecurringUse | null {
  const before = { fromMs: (sinceMs ?? Infinity) + intervalMs, toMs: atMs }
  const counter = counterOfUse(edges, before)
  const used = readingsOf(edges, counter, before).filter(({ count }) => count > 0)
  const latest = used.slice(-policy.latestUses).map(({ endMs }) => endMs)
  const gapMs = longestGapMs(latest)
  return latest.length > 1 && atMs - latest.at(-1)! <= policy.jitterFactor * gapMs ? { counter, used, gapMs } : null
}

export class DependencyMap {
  readonly edges: readonly Edge[]
  readonly #services: ReadonlyMap<string, ObservedService>
  readonly #peers = new Map<string, readonly string[]>()

  constructor(services: readonly ObservedService[], traffic: readonly CallerTraffic[]) {
    this.#services = new Map(services.map((service) => [service.name, service]))
    this.edges = edgesOf({ traffic })
  }

  between(callers: readonly string[], callees: readonly string[]): readonly Edge[] {
    return this.edges.filter(({ caller, callee }) => callers.includes(caller) && callees.includes(callee))
  }

  /**
   * Whether a service is a store or a coordinator. Its name is not enough (`kafka-consumer` is not a broker), so the
   * service must also receive calls.
   */
  isStore(name: string): boolean {
    const service = this.#services.get(name)
    if (service?.isMember) return true
    return service?.product !== undefined && this.edges.some(({ callee }) => callee === name)
  }

  /** The services that can take over a service's work, including itself, in alphabetical order. */
  peersOf(name: string): readonly string[] {
    if (!this.#peers.has(name)) {
      const peers = connectedTo(
        [name],
        [...this.#services.keys()],
        (left, right) => this.#arePeers(left, right) || this.#arePeers(right, left),
      )
      this.#peers.set(name, peers.toSorted())
    }
    return this.#peers.get(name)!
  }

  /**
   * Whether two services can replace each other. Two stores of the same product can only if they talk to each other,
   * because they could otherwise be a cache and a queue. Other services can if their names differ only in a final
   * number.
   */
  #arePeers(left: string, right: string): boolean {
    const [first, second] = [left, right].map((name) => this.#services.get(name))
    if (first === undefined || second === undefined) return false
    if (first.isMember && second.isMember) return true
    if (this.isStore(left) && this.isStore(right))
      return first.product === second.product && this.between([left], [right]).length > 0
    return left.replace(/[-_]?\d+$/, '') === right.replace(/[-_]?\d+$/, '')
  }

  /** The services that a request can reach. */
  get reachable(): readonly string[] {
    const names = [...this.#services.keys()]
    return connectedTo([loadClients], names, (caller, callee) => this.between([caller], [callee]).length > 0)
  }

  /** The services other than stores that no request can reach. */
  get unreachable(): readonly ObservedService[] {
    const called = this.reachable
    return [...this.#services.values()].filter(
      ({ name }) => !this.isStore(name) && !this.peersOf(name).some((peer) => called.includes(peer)),
    )
  }

  /** The services that use a store, but that no request can reach. */
  get workers(): readonly string[] {
    const stores = [...this.#services.keys()].filter((name) => this.isStore(name))
    return this.unreachable.map(({ name }) => name).filter((name) => this.between([name], stores).length > 0)
  }

  /** The traffic from the load clients to an app. */
  get #entries(): readonly Edge[] {
    return this.between([loadClients], [...this.#services.keys()]).filter(({ callee }) => !this.isStore(callee))
  }

  /**
   * The reply counts from before the load. Omits the intervals in which firedrill was sending requests anyway: the
   * search for requests, the calibration, or an earlier case.
   */
  idleReadingsOf(edges: readonly Edge[], loadFromMs: number): readonly Reading[] {
    const before = { fromMs: -Infinity, toMs: loadFromMs }
    const busy = this.#entries
      .flatMap((entry) => readingsOf([entry], 'messages', before))
      .filter(({ count }) => count > 0)
    // The intervals of two pods are not aligned.
    const isIdle = ({ endMs }: Reading): boolean => busy.every((other) => Math.abs(other.endMs - endMs) >= intervalMs)
    return readingsOf(edges, 'replies', before).filter(isIdle)
  }

  /** The replies per interval in the quieter half of the last four idle seconds; NaN if there were too few. */
  idleRateOf(edges: readonly Edge[], loadFromMs: number): number {
    const idle = this.idleReadingsOf(edges, loadFromMs)
    return Math.min(meanOf(idle.slice(-2)), meanOf(idle.slice(-4, -2)))
  }

  /** Whether the traffic is about the same with and without the load. */
  #isOnlyPolled(edges: readonly Edge[], baseline: Span): boolean {
    const idle = this.idleRateOf(edges, baseline.fromMs)
    const loaded = meanOf(readingsOf(edges, 'replies', baseline))
    // An idle rate far above the rate under load was not measured while the stack was idle.
    return loaded < policy.loadedFactor * idle && idle < policy.loadedFactor * loaded
  }

  /**
   * The services whose own work was recurring at a time, such as schedulers, and those that they use for it. A server
   * that follows another one does no work for anyone.
   */
  #workingAt(atMs: number): readonly string[] {
    const programOf = ({ name, product = name }: ObservedService): string => product
    const workers = this.unreachable.filter(({ isAppOrProxy }) => isAppOrProxy !== false)
    return workers.flatMap((service) =>
      [...this.#services.values()]
        .filter((callee) => programOf(callee) !== programOf(service))
        .filter(({ name }) => findRecurringUse(service, this.between([service.name], [name]), atMs) !== null)
        .flatMap(({ name }) => [service.name, name]),
    )
  }

  /**
   * The services in use: those that the work of the load clients or of a scheduler reaches through a chain of busy
   * connections. Connections are followed in both directions, because a worker opens the connection on which it
   * receives its jobs. The polls of a service that answers requests may be health checks, so they pass no work on.
   * @param baseline the time under load before the first fault
   * @param updatesMs the times of the updates in the span, which are too rare to make a connection busy
   */
  exercised(span: Span, operations: number, baseline: Span, updatesMs: readonly number[]): readonly string[] {
    const names = [...this.#services.keys()]
    const hasEntryPoint = this.#entries.length > 0
    const isLinked = (caller: string, callee: string): boolean => {
      // The load clients also probe the stores behind an app.
      if (hasEntryPoint && caller === loadClients && this.isStore(callee)) return false
      const edges = this.between([caller], [callee])
      const messages = totalOf(edges, 'messages', span) + totalOf(edges, 'replies', span)
      // Any traffic between two stores counts, because a coordinator such as etcd is essential even if it is rarely
      // called.
      const isInCluster = this.isStore(caller) && this.isStore(callee)
      const followsUpdate = (fromMs: number): boolean =>
        totalOf(edges, 'messages', { fromMs, toMs: fromMs + 2 * intervalMs }) > 0
      if (updatesMs.length >= policy.latestUses && updatesMs.every(followsUpdate)) return true
      return messages > (isInCluster || caller === loadClients ? 0 : policy.minMessagesPerOperation * operations)
    }
    const passesWork = (caller: string, callee: string): boolean =>
      caller === loadClients || this.isStore(caller) || !this.#isOnlyPolled(this.between([caller], [callee]), baseline)
    return connectedTo(
      [loadClients, ...this.#workingAt(baseline.toMs)],
      names,
      (known, other) => isLinked(other, known) || (isLinked(known, other) && passesWork(known, other)),
    )
  }
}
