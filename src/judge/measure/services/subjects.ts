// Turns the exits of a service, and the traffic to its dependencies, into series of observations.
import { isWithin, type Span } from '#schema/nanoseconds.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { loadClients, type TrafficCounter } from '#schema/record/traffic.ts'
import { policy } from '../../policy.ts'
import { type Edge, edgesOf, findRecurringUse, intervalMs, readingsOf, totalOf } from './dependencies.ts'
import { gapsOf, longestGapMs, neededAbsenceMs } from './recurrence.ts'
import { type Assessment, assessRecurrence, type Scene, type Symptom } from './symptom.ts'

export interface StoppedUse extends Symptom {
  /** A service, or the replicas of one. */
  readonly dependency: readonly string[]
}

const ascending = (left: number, right: number): number => left - right

/**
 * Finds a service that keeps exiting, although its restart policy makes it look alive from time to time. Each second
 * that it is down counts as a bad observation.
 */
export function findCrashLoop({ name, sinceMs, exits }: ObservedService, scene: Scene): readonly Symptom[] {
  if (exits === undefined || exits.timesMs.length <= 1) return []
  // Estimate how long the service runs from the shortest gap between exits. Longer gaps include Docker's restart
  // backoff.
  const runMs = Math.min(...gapsOf(exits.timesMs))
  const startsMs = [...exits.timesMs.slice(1).map((atMs) => atMs - runMs), exits.restartedMs ?? scene.observed.toMs]
  const timesMs = exits.timesMs.flatMap((exitMs, index) => {
    const length = Math.max(1, Math.ceil((startsMs[index]! - exitMs) / intervalMs))
    return Array.from({ length }, (_, second) => exitMs + second * intervalMs)
  })
  const fresh = scene.freshWorld?.services.find((service) => service.name === name)
  const series = { timesMs, healthyFromMs: sinceMs ?? Infinity, isInFreshWorld: fresh && fresh.exits !== undefined }
  const assessment = assessRecurrence(series, scene)
  return assessment === null ? [] : [{ ...assessment, service: name }]
}

/**
 * The highest traffic count per interval that is still background noise, and not a use of the dependency. If the load
 * caused most of the earlier traffic, traffic at the idle rate counts as noise too.
 */
function residualOf(edges: readonly Edge[], usedCounts: readonly number[], { map, observed }: Scene): number {
  const count = Math.min(...usedCounts.slice(-policy.latestUses))
  const idle = map.idleRateOf(edges, observed.fromMs)
  return Math.max(policy.residualRatio * count, count > policy.loadedFactor * idle ? policy.idleMarginFactor * idle : 0)
}

/**
 * Whether the service has a harmless reason to stop using a dependency: a formerly idle replica has taken over its
 * work, it now uses another server on the same port, or it no longer receives requests.
 */
function hasLostItsWork(name: string, stopped: readonly Edge[], scene: Scene, recent: Span): boolean {
  const { map, observed, disturbed, isServing } = scene
  const rateIn = (edges: readonly Edge[], span: Span): number =>
    (totalOf(edges, 'messages', span) + totalOf(edges, 'replies', span)) / (span.toMs - span.fromMs)
  const before = (edges: readonly Edge[]): number => rateIn(edges, { ...observed, toMs: disturbed.fromMs })
  const hasTakenOver = (edges: readonly Edge[]): boolean => {
    const wasIdle = before(edges) < policy.idleRatio * rateIn(edges, recent)
    const carriesTheLoad = rateIn(edges, recent) > policy.takeoverRatio * before(stopped)
    return !stopped.includes(edges[0]!) && totalOf(edges, 'replies', recent) > 0 && wasIdle && carriesTheLoad
  }
  const candidates = map.edges.filter(
    (edge) => map.peersOf(name).includes(edge.caller) && stopped.some(({ port }) => port === edge.port),
  )
  const routes = Map.groupBy(candidates, ({ caller, callee }) => `${caller} ${map.peersOf(callee).join()}`)
  if (routes.values().some(hasTakenOver)) return true

  const incoming = map.edges.filter(({ callee }) => callee === name)
  if (before(incoming) === 0) return !isServing
  // Health checks continue when a balancer has moved its requests elsewhere.
  const isIdle = rateIn(incoming, recent) < policy.idleRatio * before(incoming)
  return isIdle && (isServing || incoming.every(({ caller }) => caller !== loadClients))
}

/**
 * Whether a killed worker is finishing jobs that have waited for longer than its usual pause. It may do its whole
 * backlog in one run, and need a dependency such as a lock only between two runs.
 */
function isCatchingUp(name: string, { backlog }: Scene, recent: Span, usualPauseMs: number): boolean {
  if (!backlog.workers.includes(name)) return false
  return backlog.jobs.some(({ doneMs, waitedMs }) => isWithin(doneMs, recent) && waitedMs > usualPauseMs)
}

/**
 * The uses of a dependency in a fresh world, including both ends of the load. Undefined unless the traffic of these
 * callers was counted there.
 */
function usesInFreshWorld(
  { freshWorld }: Scene,
  use: Readonly<{ callers: readonly string[]; callees: readonly string[]; counter: TrafficCounter; residual: number }>,
): readonly number[] | undefined {
  const callers = freshWorld?.traffic.filter(({ caller }) => use.callers.includes(caller)) ?? []
  if (callers.length === 0 || callers.some(({ endsMs }) => endsMs.length === 0)) return undefined
  const { observed } = freshWorld!
  const timesMs = edgesOf({ traffic: callers })
    .flatMap((edge) => (use.callees.includes(edge.callee) ? readingsOf([edge], use.counter, observed) : []))
    .flatMap(({ count, endMs }) => (count > use.residual ? endMs : []))
  return [observed.fromMs, ...timesMs.toSorted(ascending), observed.toMs]
}

function assessUse(service: ObservedService, dependency: readonly string[], scene: Scene): Assessment | null {
  const { name } = service
  const { map, observed, disturbed, dueMs } = scene
  const edges = map.between([name], dependency)
  const use = findRecurringUse(service, edges, disturbed.fromMs)
  if (use === null) return null

  const { counter, used, gapMs } = use
  const healthyMs = used.map(({ endMs }) => endMs)
  const longestPauseMs = policy.jitterFactor * gapMs
  const counts = used.map(({ count }) => count)
  const residual = map.isStore(name) ? 0 : residualOf(edges, counts, scene)
  const usesIn = (span: Span) => readingsOf(edges, counter, span).filter(({ count }) => count > residual)
  const recent = { fromMs: Math.max(disturbed.toMs, observed.toMs - longestPauseMs), toMs: observed.toMs }
  // A single use may be only the handshake of a consumer that then fails to subscribe.
  if (usesIn(recent).length > (observed.toMs > dueMs ? 0 : 1)) return null
  if (hasLostItsWork(name, edges, scene, recent)) return null
  // The worker counts as back with its first message, so that use may be in the interval before.
  const hasReconnected = usesIn({ fromMs: disturbed.toMs - intervalMs, toMs: observed.toMs }).length > 0
  if (hasReconnected && isCatchingUp(name, scene, recent, longestPauseMs)) return null

  const readUntilMs = readingsOf(edges, counter, observed).at(-1)?.endMs ?? 0
  const pauseMs = readUntilMs - Math.max(usesIn(observed).at(-1)?.endMs ?? 0, disturbed.toMs)
  if (pauseMs <= dueMs - disturbed.toMs + gapMs) return { state: 'open', needsTime: true }
  if (pauseMs >= neededAbsenceMs(healthyMs, observed.fromMs + intervalMs)) return { state: 'failed' }
  // Count the traffic of all replicas, because in a fresh world a different replica may be doing this work.
  const fresh = usesInFreshWorld(scene, { callers: map.peersOf(name), callees: dependency, counter, residual })
  if (fresh !== undefined && pauseMs >= neededAbsenceMs(fresh, -Infinity)) return { state: 'failed' }
  const needsTime = pauseMs < policy.minRounds * gapMs
  if (fresh !== undefined && longestGapMs(fresh) >= Math.max(pauseMs, longestPauseMs)) return null
  const neededHealthyMs = policy.jitterFactor * pauseMs
  return { state: 'lasting', needsTime: needsTime || fresh !== undefined, neededHealthyMs }
}

export function findStoppedUses(service: ObservedService, scene: Scene): readonly StoppedUse[] {
  const { services, map, accept } = scene
  const survivors = services.filter(({ isLost }) => !isLost)
  const groups = new Map(survivors.map(({ name }) => [map.peersOf(name).join(), map.peersOf(name)]))
  return [...groups.values()]
    .filter((group) => !group.includes(service.name))
    .filter((group) => !group.some((callee) => accept.dependencies.includes(`${service.name} -> ${callee}`)))
    .flatMap((dependency) => {
      const assessment = assessUse(service, dependency, scene)
      return assessment === null ? [] : { ...assessment, service: service.name, dependency }
    })
}
