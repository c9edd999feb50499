// Computes `journal.steering`: how traffic steering reacted to each fault, drain and shift.
import type { Journal } from '#schema/journal/journal.ts'
import { isRemoteArea } from '#schema/topology/layout.ts'
import type { Area } from '#schema/topology/sites.ts'
import type { Recovery, SteeringChange, SteeringTime } from '#schema/steering/results.ts'
import { populationNames, routesWrites, steeringOf, type SteeringSettings } from '#schema/steering/settings.ts'
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { missingIn } from '../history/collection.ts'
import { type ClientOperation, failuresIn, isBadOperation, outcomeTimeMs } from '../history/operations.ts'
import { type Cause, isFault } from '../incidents/causes.ts'
import { faultSpans } from '../history/fault-spans.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import { coveredMs } from '../span.ts'
import { type Observation, observeClients } from './clients.ts'
import { predictUniform, summarize, unknownTime } from './curve.ts'
import { excerptOf } from './excerpt.ts'

/** `operations` has only those that the steered `areas` sent. */
type Context = MeasurementContext & { readonly settings: SteeringSettings; readonly areas: readonly Area[] }
/** `ms` is the time from t0. */
type AgentEvent = TimelineEvent & { readonly ms: number }
/** The times at which the DNS answers changed, for reads and for writes; null if no recovery curve can be predicted. */
type AnswerChanges = Readonly<Record<'reads' | 'writes', SteeringTime | null>>

/** The start of the first fault after a time, or else the end of the load. */
function nextFaultMs({ causes, load }: Context, afterMs: number): number {
  return causes.find((cause) => cause.t0Ms > afterMs && isFault(cause))?.t0Ms ?? load.toMs
}

function observeFault(context: Context, cause: Cause): Observation {
  const {
    record,
    operations,
    thresholds: { p99Ms },
  } = context
  const fromMs = cause.t0Ms
  // A crash can be healed before its effects are over, so its heal ends the observation only after a quiet window.
  const isQuietAt = (ms: number): boolean =>
    ms - policy.windowMs > fromMs &&
    !operations.some(
      (operation) =>
        operation.doneMs > ms - policy.windowMs && operation.intendedMs < ms && isBadOperation(operation, p99Ms),
    )
  const own = faultSpans(record).filter(
    (span) => span.fromMs >= fromMs && span.fromMs <= cause.lastMs && (!span.fault.momentary || isQuietAt(span.toMs)),
  )
  const toMs = Math.min(nextFaultMs(context, fromMs), ...own.map((span) => span.toMs))
  // Count a success only if it began after the fault and ended before the heal, so that it was served during the fault.
  const isInside = (operation: ClientOperation): boolean =>
    operation.outcome === 'ok'
      ? operation.intendedMs >= fromMs && operation.doneMs < toMs
      : outcomeTimeMs(operation, p99Ms) >= fromMs && outcomeTimeMs(operation, p99Ms) < toMs
  // Only a proxy's response names the region, so attribute a request without a response to the region that served its
  // area before t0.
  const earlier = operations.filter(({ doneMs, group }) => doneMs < fromMs && group === undefined)
  const routes = new Map(earlier.map(({ area, kind, region }) => [`${area} ${kind}`, region]))
  const regionOf = ({ area, kind, region }: ClientOperation) => region ?? routes.get(`${area} ${kind}`)
  const failing = new Set<string | undefined>()
  for (const [region, sent] of Map.groupBy(operations.filter(isInside), regionOf))
    if (region && sent.filter((operation) => isBadOperation(operation, p99Ms)).length > sent.length / 2)
      failing.add(region)
  const isBad = (operation: ClientOperation): boolean =>
    isBadOperation(operation, failing.has(operation.region) ? p99Ms : Infinity)
  return { fromMs, toMs, failing, isInside, isBad }
}

/**
 * The time span of the agents' first events; null if there is none. @param sites the sites that must have recorded one
 */
function timeOf(events: readonly AgentEvent[], sites: readonly string[]): SteeringTime | null {
  const bySite = Map.groupBy(events, ({ site }) => site)
  const silent = sites.filter((site) => !bySite.has(site))
  if (silent.length > 0) return unknownTime(`no such event from the steering in ${silent.join(', ')}`)
  const times = [...bySite.values()].map(([first]) => first!.ms)
  return times.length === 0 ? null : { status: 'measured', lowMs: Math.min(...times), highMs: Math.max(...times) }
}

function agentReactions(context: Context, observation: Observation, isFault: boolean) {
  const { record, settings, areas, operations } = context
  const { fromMs, toMs, failing, isInside } = observation
  const events = record.events
    .filter(({ source }) => source === 'steering')
    .map((event) => ({ ...event, ms: sinceMs(record.originNs, event.atNs) - fromMs }))
    .filter(({ ms, clockErrorMs = 0 }) => ms >= -clockErrorMs && ms < toMs - fromMs)
    .map((event) => ({ ...event, ms: Math.max(0, event.ms) }))
  // Ignore what an agent in a cut-off region reports about other regions: it considers them all down, but no client can
  // reach it.
  const ofKind = (wanted: string): readonly AgentEvent[] =>
    events.filter(
      ({ kind, site, detail }) => kind === wanted && (!isFault || !failing.has(site) || detail?.['region'] === site),
    )
  const byRegion = [...Map.groupBy(ofKind('region-down'), ({ detail }) => String(detail?.['region']))]
  const lost = new Map(byRegion.filter(([region]) => failing.size === 0 || failing.has(region)))
  const servers = record.runbook.topology.regions.filter((region) => !failing.has(region) && !lost.has(region))
  const served = operations.filter(
    ({ kind, outcome }) =>
      outcome === 'ok' && (kind === 'read' || !routesWrites(context.record.runbook.topology, context.stack.hasEpochs)),
  )
  const moved = areas.filter((area) => {
    const own = served.filter((operation) => operation.area === area)
    const [before, after] = [own.findLast(({ doneMs }) => doneMs < fromMs), own.findLast(isInside)]
    return failing.has(before?.region) && after !== undefined && !failing.has(after.region)
  })
  const checkers =
    settings.mode === 'dns' && failing.size + lost.size > 0 ? servers : settings.mode === 'glb' ? moved : []
  const detection = isFault ? timeOf([...lost.values()].flat(), checkers) : null
  const routes = ofKind('route-moved')
  const routeMoved = timeOf(
    routes.filter(({ detail }) => detail?.['to'] !== null),
    settings.mode === 'anycast' ? moved : [],
  )
  const broken = routes.reduce((sum, { detail }) => sum + Number(detail?.['brokenConnections']), 0)
  const brokenConnections = routeMoved?.status === 'measured' && !Number.isNaN(broken) ? broken : null
  const isBack = ofKind('region-up').some(({ detail }) => lost.has(String(detail?.['region'])))
  const reads = isFault ? detection : timeOf(ofKind('traffic-changed'), servers)
  // A partial shift moves only some of an area's client groups. The DNS caches of those groups do
  // not expire at even intervals, so no recovery curve can be predicted.
  const isUneven = record.steps.some(
    ({ traffic, fromNs }) => traffic && traffic.percent % 100 > 0 && sinceMs(record.originNs, fromNs) < toMs,
  )
  const moves = ofKind('writes-moved')
  const writes = moves.length > new Set(moves.map(({ site }) => site)).size ? null : timeOf(moves, servers)
  const answers = { reads: isBack || isUneven || lost.size > 1 ? null : reads, writes }
  return { detection, routeMoved, brokenConnections, answers }
}

function recoveries(
  context: Context,
  observation: Observation,
  answers: AnswerChanges,
  doubt: string | null,
): Recovery[] {
  const { areas, operations, settings } = context
  const isSplit = routesWrites(context.record.runbook.topology, context.stack.hasEpochs)
  const kinds = (['reads', 'writes'] as const).filter((direction) =>
    operations.some(({ kind }) => `${kind}s` === direction),
  )
  const parts = (isSplit ? kinds : ['all' as const]).map((requests) => {
    const sent = operations.filter(({ kind }) => requests === 'all' || requests === `${kind}s`)
    return { requests, clients: observeClients(areas, sent, settings, observation) }
  })
  // Each part lists the same clients. A client has recovered once both its reads and its writes have.
  const clients = (parts[0]?.clients ?? []).map((client, index) => {
    const all = parts.flatMap((part) => part.clients[index]?.bounds ?? [])
    const latest = (bound: 'lowMs' | 'highMs'): number =>
      Math.max(...all.map((affectedClient) => affectedClient[bound]))
    return { ...client, bounds: all.length === 0 ? null : { lowMs: latest('lowMs'), highMs: latest('highMs') } }
  })
  const ttls: Record<string, number> = {
    obedient: settings.ttl,
    'min-ttl': Math.max(settings.ttl, settings['min-ttl']),
  }
  const entry = (population: Recovery['population'], { requests, clients }: (typeof parts)[number]): Recovery => {
    const own = clients.filter((client) => population === 'all' || client.population === population)
    const summary = summarize(own, observation.toMs - observation.fromMs, doubt)
    const [changed, ttlMs] = [answers[requests === 'writes' ? 'writes' : 'reads'], ttls[population]]
    const result = { population, requests, ...summary, prediction: null }
    if (changed?.status !== 'measured' || summary.curve.length === 0) return result
    if (ttlMs !== undefined) return { ...result, prediction: predictUniform(summary, changed, ttlMs, settings.groups) }
    const never = { uniform: null, matches: summary.curve.at(-1)?.low === 0, reason: 'they should keep their address' }
    return population === 'resolve-once' ? { ...result, prediction: never } : result
  }
  const used = populationNames.filter((name) => clients.some(({ population }) => population === name))
  const populations = used.length === 0 && isSplit ? ['all' as const] : used
  return [
    entry('all', { requests: 'all', clients }),
    ...populations.flatMap((name) => parts.map((part) => entry(name, part))),
  ]
}

function measureChange(whole: Context, cause: Cause): SteeringChange[] {
  const { record, causes, load, account, thresholds, stalled } = whole
  const { kind, title, t0Ms: fromMs } = cause
  const t0Ns = cause.t0Ns.toString()
  const traffic = record.steps.find((step) => step.fromNs === t0Ns && step.traffic)?.traffic
  if (kind !== 'fault' && ((kind !== 'drain' && kind !== 'shift-traffic') || cause.refused || !traffic?.percent))
    return []
  const nextMs = causes.find(({ t0Ms }) => t0Ms > fromMs)?.t0Ms ?? Infinity
  const untilMs = Math.min(nextMs, load.toMs)
  const operations = excerptOf(whole.operations, { fromMs, toMs: traffic ? untilMs : nextFaultMs(whole, fromMs) })
  const context = { ...whole, operations }
  const observation: Observation = traffic
    ? {
        fromMs,
        toMs: untilMs,
        failing: new Set([traffic.region]),
        isInside: ({ region, intendedMs, doneMs }) => region !== undefined && doneMs >= fromMs && intendedMs < untilMs,
        isBad: ({ region }) => region === traffic.region,
      }
    : observeFault(context, cause)
  const missingUntil = (toMs: number) => missingIn(account, { fromMs: fromMs - thresholds.p99Ms, toMs })
  const stall = coveredMs(stalled, observation) > 0 ? 'the machine or the WAN stalled' : null
  const { answers, ...reactions } = agentReactions(context, observation, kind === 'fault')
  const isPartial = traffic !== undefined && traffic.percent < 100
  const recovery = isPartial ? [] : recoveries(context, observation, answers, missingUntil(observation.toMs) ?? stall)
  const left = traffic ? (recovery[0]?.all ?? null) : null
  const remaining = operations.filter((operation) => observation.isInside(operation) && observation.isBad(operation))
  const highMs = remaining.reduce((latest, { doneMs }) => Math.max(latest, doneMs - fromMs), 0)
  const lastRequest = left?.status === 'measured' ? { ...left, highMs } : left
  const failed = failuresIn(operations, { fromMs, untilMs, nextMs }, thresholds.p99Ms)
  const failedRequests = missingUntil(untilMs) === null ? failed.length : null
  const observedMs = observation.toMs - fromMs
  return [{ kind, title, t0Ns, observedMs, ...reactions, failedRequests, lastRequest, recovery }]
}

export function measureSteering(context: MeasurementContext): Pick<Journal, 'steering'> {
  const { topology } = context.record.runbook
  const settings = steeringOf(topology)
  const areas = [...context.account.areas.keys()].filter((area) => isRemoteArea(topology, area))
  if (settings === null || areas.length === 0) return {}
  const operations = context.operations.filter(({ area, shed }) => !shed && areas.includes(area))
  const changes = context.causes.flatMap((cause) => measureChange({ ...context, settings, areas, operations }, cause))
  return { steering: { mode: settings.mode, changes } }
}
