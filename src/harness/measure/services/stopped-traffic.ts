// Finds the dependencies that a service used before the first fault, and no longer uses.
import type { Span } from '#schema/nanoseconds.ts'
import type { ObservedService } from '#schema/service-recovery.ts'
import { loadClients } from '#schema/traffic.ts'
import { type Edge, intervalMs, type Reading, readingsOf, totalOf } from './dependencies.ts'
import { gapsOf, minSilenceMs, type Observation, type Symptom } from './symptom.ts'

export interface StoppedUse extends Symptom {
  /** A service, or the replicas of one. */
  readonly dependency: readonly string[]
}

interface SteadyUse {
  /** The longest time from one use to the next. */
  readonly periodMs: number
  /** The lowest count of an interval in which it was used. */
  readonly count: number
}

/** A consumer that is stuck may still send heartbeats. A small part of the former traffic therefore counts as none. */
const residualFraction = 0.05
/** A sporadic use cannot fail a drill on its own, and so is not worth a longer wait. */
const maxSporadicWaitMs = 10_000

/** Returns null unless the last uses were evenly spaced, and the next one was not overdue. */
function findSteadyUse(baseline: readonly Reading[]): SteadyUse | null {
  const used = baseline.flatMap(({ count }, index) => (count > 0 ? index : [])).slice(-4)
  const gaps = gapsOf(used)
  const longest = Math.max(...gaps)
  const isEven = gaps.length >= (longest > 2 ? 2 : 3) && longest - Math.min(...gaps) <= 1
  if (!isEven || baseline.length - used.at(-1)! > longest) return null
  return { periodMs: longest * intervalMs, count: Math.min(...used.map((index) => baseline[index]!.count)) }
}

/** The highest count that is no use. If the load caused most of the traffic, that includes a return to the idle rate. */
function residualOf({ count }: SteadyUse, idle: number): number {
  return Math.max(residualFraction * count, count > 2 * idle ? 1.25 * idle : 0)
}

/** The rates of messages before the first fault and at the end, in either direction. */
function ratesOf(edges: readonly Edge[], { observed, disturbed }: Observation, recent: Span) {
  const rateIn = (span: Span): number =>
    (totalOf(edges, 'messages', span) + totalOf(edges, 'replies', span)) / (span.toMs - span.fromMs)
  return { before: rateIn({ fromMs: observed.fromMs, toMs: disturbed.fromMs }), after: rateIn(recent) }
}

/** Whether an idle replica of the caller has taken over, or the caller has turned to another server on the same port. */
function hasMoved(name: string, stopped: readonly Edge[], observation: Observation, recent: Span): boolean {
  const { map } = observation
  const former = ratesOf(stopped, observation, recent).before
  const candidates = map.edges.filter(
    (edge) => map.peersOf(name).includes(edge.caller) && stopped.some(({ port }) => port === edge.port),
  )
  const pairs = Map.groupBy(candidates, ({ caller, callee }) => `${caller} ${map.peersOf(callee).join()}`)
  return pairs.values().some((edges) => {
    const { before, after } = ratesOf(edges, observation, recent)
    const isAnswered = totalOf(edges, 'replies', recent) > 0
    return !stopped.includes(edges[0]!) && isAnswered && before < after / 4 && after > former / 2
  })
}

/** A service that gets no work is not to blame for leaving its dependencies alone. */
function isOutOfWork(name: string, observation: Observation, recent: Span): boolean {
  const incoming = observation.map.edges.filter(({ callee }) => callee === name)
  const { before, after } = ratesOf(incoming, observation, recent)
  if (before === 0) return !observation.isServing
  // Health checks continue when a balancer has moved its requests elsewhere.
  return after < before / 4 && (observation.isServing || incoming.every(({ caller }) => caller !== loadClients))
}

function assess(service: ObservedService, dependency: readonly string[], observation: Observation): StoppedUse | null {
  const { map, observed, disturbed, dueMs } = observation
  const { name, sinceMs } = service
  const edges = map.between([name], dependency)
  const before = { fromMs: (sinceMs ?? Infinity) + intervalMs, toMs: disturbed.fromMs }
  // A hung connection keeps retransmitting, so only replies show a use, unless the protocol has none.
  const counter = totalOf(edges, 'replies', before) > 0 ? 'replies' : 'messages'
  const baseline = readingsOf(edges, counter, before)
  const steady = findSteadyUse(baseline)
  const used = baseline.filter(({ count }) => count > 0)
  if (steady === null && (map.isStore(name) || !used.some(({ endMs }) => endMs > observed.fromMs))) return null

  const windowMs = steady === null ? Infinity : Math.max(minSilenceMs, 2 * steady.periodMs + intervalMs)
  const recent = { fromMs: Math.max(disturbed.toMs, observed.toMs - windowMs), toMs: observed.toMs }
  const readings = readingsOf(edges, counter, recent)
  const residual = steady === null || map.isStore(name) ? 0 : residualOf(steady, map.idleRateOf(edges, observed.fromMs))
  const uses = readings.filter(({ count }) => count > residual).length
  // A single use may be only the handshake of a consumer that then fails to subscribe.
  if (uses >= (steady === null || recent.fromMs > dueMs ? 1 : 2)) return null
  if (hasMoved(name, edges, observation, recent) || isOutOfWork(name, observation, recent)) return null

  const lastUseMs = readingsOf(edges, counter, observed).findLast(({ count }) => count > residual)?.endMs ?? 0
  const unusedMs = (readings.at(-1)?.endMs ?? 0) - Math.max(lastUseMs, disturbed.toMs)
  const limitMs = dueMs - disturbed.toMs
  const isLasting = unusedMs > (steady === null ? Math.min(limitMs, maxSporadicWaitMs) : limitMs + steady.periodMs)
  return { service: name, dependency, isLasting, isNew: steady !== null }
}

export function findStoppedUses(observation: Observation): readonly StoppedUse[] {
  const { services, map, ignore } = observation
  const survivors = services.filter(({ isLost }) => !isLost)
  const groups = new Map(survivors.map(({ name }) => [map.peersOf(name).join(), map.peersOf(name)]))
  return survivors.flatMap((service) =>
    [...groups.values()]
      .filter((group) => !group.includes(service.name))
      .filter((group) => !group.some((callee) => ignore.dependencies.includes(`${service.name} -> ${callee}`)))
      .flatMap((group) => assess(service, group, observation) ?? []),
  )
}
