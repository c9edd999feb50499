// Finds the services whose clients are to blame for a failed emulated failover or a bad row of a map, and how each misbehaved.
import { recoveryRules } from '#judge/journal/weaknesses.ts'
import { databaseOf, nameOf } from '#databases/registry.ts'
import { exitsDuring } from '#judge/measure/history/exits.ts'
import { hasTimedOut, toClientOperation } from '#judge/measure/history/operations.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { edgesOf, totalOf } from '#judge/measure/services/dependencies.ts'
import { clientsBehindError, findAffectedServices } from '#judge/measure/services/services.ts'
import { hasBacklog } from '#judge/measure/services/backlog.ts'
import type { Symptom } from '#schema/journal/client-library.ts'
import { blamesOf, diagnosedFixes } from '#schema/journal/diagnosis.ts'
import { heldIn, type HeldState } from '#schema/record/connections.ts'
import type { FailoverMode } from '#schema/faults/database-failover.ts'
import type { FaultRecord, Journal } from '#schema/journal/journal.ts'
import { effectColumn, isThirdParty, type MapRow } from '#schema/journal/map.ts'
import { resultOf, wasViolated } from '#schema/journal/rules.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { loadClients } from '#schema/record/traffic.ts'
import { hangingPrefix } from '#schema/world/third-parties.ts'
import { filterProbePort } from '#schema/world/wan.ts'
import { connectionsOf } from '#judge/measure/services/pools.ts'

interface Finding {
  readonly service: string
  readonly symptoms: readonly Symptom[]
}

export interface FailedClient extends Finding {
  readonly store: string
  /** The protocol of a third party, which takes the place of a store's product. */
  readonly protocol?: 'http' | 'unknown'
}

/**
 * The symptoms that each mode can reveal. In `new-address`, a pool that is full of one kind of broken connection hides
 * the other kind.
 */
const symptomsOfMode: Record<FailoverMode, readonly Symptom[]> = {
  reset: ['stays-down'],
  silent: ['hung'],
  'read-only': ['read-only'],
  'new-address': ['hung', 'old-address'],
}

/** The mode that a kill resembles: the server's connections are closed, and new ones are refused. */
const killedMode = 'reset'

/** A client that got a reply this shortly before the end has reconnected. */
const lastRepliesMs = 5000

const serviceOf = (container: string): string => container.replace(/\.[^.]+$/, '')
const storeOf = ({ store, targets }: FaultRecord): string => store?.service ?? targets[0]!.service
const hasFailed = (journal: Journal, rule: string): boolean => wasViolated(resultOf(journal, rule))

function hasFailedIn(journal: Journal, rule: string, fault: FaultRecord): boolean {
  const result = resultOf(journal, rule)
  return (result.parts?.find(({ subject }) => subject === fault.id) ?? result).status === 'fail'
}

/** The user's services that sent anything to the store. */
export function callersOf({ evidence }: DrillRecord, store: string): readonly string[] {
  const edges = edgesOf(evidence.traffic ?? []).filter(({ callee }) => callee === store)
  return [...new Set(edges.map(({ caller }) => caller))].filter((caller) => ![loadClients, store].includes(caller))
}

/** The callers of a store that handle requests. A worker also calls the store, but fails no request. */
function requestHandlers(record: DrillRecord, store: string): readonly string[] {
  const callers = callersOf(record, store)
  const edges = edgesOf(record.evidence.traffic ?? [])
  const handlers = callers.filter((service) => edges.some(({ callee }) => callee === service))
  return handlers.length > 0 ? handlers : callers
}

/**
 * Infers the symptoms if no broken connection is left at the end. A late recovery then means long timeouts, and no
 * recovery means that the client gave up.
 */
function inferSymptoms(mode: FailoverMode, hasRecovered: boolean): readonly Symptom[] {
  if (hasRecovered) return symptomsOfMode[mode]
  return mode === 'new-address' ? ['old-address', 'stays-down'] : ['stays-down']
}

/**
 * The symptoms that a broken connection indicates if the app still holds it. `old-address` is omitted if the client
 * works again and has no connection attempt pending.
 */
function symptomsOfHeld(mode: FailoverMode, state: HeldState, hasRecovered: boolean): readonly Symptom[] {
  return symptomsOfMode[mode].filter((symptom) => symptom !== 'old-address' || state === 'connecting' || !hasRecovered)
}

/**
 * Whether acknowledged writes were lost, or the app's only failure is that its reads miss existing keys. No setting of
 * its connections explains either.
 */
function isDataMissing(journal: Journal): boolean {
  const { impacts } = resultOf(journal, 'app-recovery')
  return (
    Object.values(journal.rpo).some(({ lostCount }) => lostCount) ||
    (impacts?.length === 1 && impacts[0] === 'missing-data')
  )
}

function findFailedRequests(record: DrillRecord, journal: Journal, fault: FaultRecord): readonly Finding[] {
  const { mode = killedMode, store, target } = fault
  const connections = connectionsOf(record, fault)
  const exits = exitsDuring(record, fault).filter(({ container }) => container !== target)
  const crashes = exits.map(({ container }): Finding => ({ service: serviceOf(container), symptoms: ['exited'] }))
  const handlers = requestHandlers(record, storeOf(fault))
  if (store?.isOptional) {
    const { replicaOf } = record.runbook.topology.dependencies?.find(({ service }) => service === store.service) ?? {}
    const need = replicaOf === undefined ? 'not-optional' : 'no-fallback'
    const symptoms: readonly Symptom[] = mode === 'silent' ? ['hung', need] : [need]
    return crashes.length > 0 ? crashes : handlers.map((service) => ({ service, symptoms }))
  }
  const held = heldIn(connections, 'hung', 'connecting', 'active')
  const hasRecovered = journal.rto.ongoingOutageMs === null
  const observed = [...crashes]
  for (const { service, state } of held) observed.push({ service, symptoms: symptomsOfHeld(mode, state, hasRecovered) })
  if (connections?.isServerFull) for (const service of handlers) observed.push({ service, symptoms: ['unlimited'] })
  if (observed.length > 0 || isDataMissing(journal)) return observed
  if (hasBacklog(record, fault)) return []
  const symptoms = inferSymptoms(mode, hasRecovered)
  return handlers.map((service) => ({ service, symptoms }))
}

function isAnsweredByEmptyStore({ evidence }: DrillRecord, fault: FaultRecord, service: string): boolean {
  if (!fault.crash?.isEmpty) return false
  const { toMs } = evidence.services!.observed
  const edges = edgesOf(evidence.traffic ?? []).filter(
    ({ caller, callee }) => caller === service && callee === storeOf(fault),
  )
  return totalOf(edges, 'replies', { fromMs: toMs - lastRepliesMs, toMs }) > 0
}

function findFailedServices(record: DrillRecord, journal: Journal, fault: FaultRecord): readonly Finding[] {
  const { mode = killedMode } = fault
  const callers = callersOf(record, storeOf(fault))
  const isServing = journal.rto.ongoingOutageMs === null
  const failed = findAffectedServices(record, { isServing }).filter(({ state }) => state === 'failed')
  return failed.flatMap((affected): readonly Finding[] => {
    const { name, hasEnded: hasRecovered = false } = affected
    // Do not blame an idle worker if a publisher has lost the jobs before they reached the queue.
    const isStarved = blamesOf(journal).some(
      ({ symptom, services }) => symptom === 'unconfirmed' && !services.includes(name),
    )
    if (isStarved && affected.error === undefined && !affected.keepsExiting) return []
    // No setting of a pool renews a lost subscription.
    if (affected.lostSubscriptions.length > 0 && affected.error === undefined) return []
    if (!callers.includes(name))
      return clientsBehindError(affected, record).map((service) => ({ service, symptoms: ['read-only'] }))
    if (affected.error !== undefined && isAnsweredByEmptyStore(record, fault, name))
      return [{ service: name, symptoms: ['lost-state'] }]
    const holdsConnection = heldIn(connectionsOf(record, fault)).some(({ service }) => service === name)
    return [{ service: name, symptoms: holdsConnection ? symptomsOfMode[mode] : inferSymptoms(mode, hasRecovered) }]
  })
}

function findInFailover(record: DrillRecord, journal: Journal, fault: FaultRecord): readonly FailedClient[] {
  // No client setting fills an empty cache or restores a server's tables.
  if (diagnosedFixes(journal, 'outage').length > 0 && exitsDuring(record, fault).length === 0) return []
  const store = storeOf(fault)
  const hasMissed = ['app-recovery', 'pool-recovery'].some((rule) => hasFailedIn(journal, rule, fault))
  const findings = hasMissed ? [...findFailedRequests(record, journal, fault)] : []
  if (hasFailed(journal, 'service-recovery'))
    for (const finding of findFailedServices(record, journal, fault))
      if (!findings.some(({ service }) => service === finding.service)) findings.push(finding)
  // Blame the request handlers for duplicate rows, unless the diagnosis shows that a worker made them.
  const isRepeatedJob = blamesOf(journal).some(({ symptom }) => symptom === 'repeated' || symptom === 'two-leaders')
  if (hasFailed(journal, 'no-duplicate-rows') && !isRepeatedJob)
    for (const service of requestHandlers(record, store)) findings.push({ service, symptoms: ['duplicates'] })
  return [...Map.groupBy(findings, ({ service }) => service)].map(([service, serviceFindings]) => ({
    service,
    store,
    symptoms: [...new Set(serviceFindings.flatMap(({ symptoms }) => symptoms))],
  }))
}

function findHungClients(record: DrillRecord, journal: Journal, fault: FaultRecord): readonly FailedClient[] {
  const hung = hasFailedIn(journal, 'pool-recovery', fault) ? heldIn(connectionsOf(record, fault), 'hung') : []
  return hung.map(({ service, store }) => ({ service, store, symptoms: ['hung'] }))
}

/** The name of a store's database, such as `redis`; undefined for another service. A map also reaches stores that the topology does not list. */
export function productOf({ runbook, evidence }: DrillRecord, store: string): string | undefined {
  const product = runbook.topology.dependencies?.find(({ service }) => service === store)?.product
  if (product !== undefined) return nameOf(databaseOf(product))
  return evidence.services?.services.find(({ name }) => name === store)?.product
}

/**
 * Finds the failed clients in a map's row. The caller's first replica represents all of them. The callers of a third
 * party are handled by `findWaitingCallers`.
 */
function findInMap(record: DrillRecord, journal: Journal, row: MapRow): readonly FailedClient[] {
  const { discovery } = record.runbook.map!
  const replicas = discovery.services.find(({ name }) => name === row.caller)?.replicas ?? []
  if (isThirdParty(discovery, row) || replicas.length === 0) return []
  const symptoms: Symptom[] = []
  if (row.exited?.some((service) => replicas.includes(service))) symptoms.push('exited')
  else if (hasFailed(journal, 'pool-recovery')) symptoms.push('hung')
  else if (recoveryRules.some((id) => hasFailed(journal, id))) symptoms.push('stays-down')
  const hangs = row.cells.some(({ request, behavior }) => behavior === 'hangs' && request !== effectColumn)
  if (hangs && row.fault === 'silent') symptoms.push('blocking')
  return symptoms.length === 0 ? [] : [{ service: replicas[0]!, store: row.callee, symptoms }]
}

/**
 * The store clients of the services that the diagnosis blames. If it names no store, all stores that a service uses are
 * included, because any of them may hold its jobs.
 */
function findBlamedClients(record: DrillRecord, journal: Journal): readonly FailedClient[] {
  const edges = edgesOf(record.evidence.traffic ?? []).filter(({ callee }) => productOf(record, callee) !== undefined)
  return blamesOf(journal).flatMap(({ symptom, services, store }) =>
    services.flatMap((service) => {
      const stores =
        store === undefined ? edges.flatMap(({ caller, callee }) => (caller === service ? callee : [])) : [store]
      return [...new Set(stores)].map((name) => ({ service, store: name, symptoms: [symptom] }))
    }),
  )
}

export function findFailedClients(record: DrillRecord, journal: Journal): readonly FailedClient[] {
  const waiting = record.faults.flatMap((fault) => findWaitingCallers(record, journal, fault))
  return [...findBlamedClients(record, journal), ...waiting, ...findUnrecoveredClients(record, journal)]
}

const httpPorts = new Set([80, 443, 8080, 8443])

/** The callers that waited for a third party, whose protocol is known only from its port. */
function findWaitingCallers(record: DrillRecord, journal: Journal, fault: FaultRecord): readonly FailedClient[] {
  const { thirdParty: store, targets, matchedPackets } = fault
  if (store === undefined || !matchedPackets) return []
  const { evidence, operations, originNs, runbook } = record
  const hasHung =
    journal.mapRow?.cells.some(({ behavior }) => behavior === 'hangs') ??
    (journal.verdict === 'fail' &&
      operations.some((operation) => hasTimedOut(toClientOperation(operation, originNs), runbook.load.timeout)))
  if (!hasHung && !['effect', 'service-recovery'].some((rule) => hasFailed(journal, rule))) return []
  // Count only the connections since the fault, because the recorded traffic includes earlier cases.
  const sinceFault = { fromMs: sinceMs(originNs, fault.firstNs), toMs: Infinity }
  const calls = edgesOf(evidence.traffic ?? [])
    .filter(({ callee }) => callee === store || callee.startsWith(hangingPrefix))
    .filter((edge) => totalOf([edge], 'connections', sinceFault) > 0)
  return targets.flatMap(({ service }): FailedClient | [] => {
    const ports = calls.flatMap(({ caller, port }) => (caller === service && port !== filterProbePort ? port : []))
    if (ports.length === 0) return []
    return {
      service,
      store,
      symptoms: ['blocking'],
      protocol: ports.some((port) => httpPorts.has(port)) ? 'http' : 'unknown',
    }
  })
}

function findUnrecoveredClients(record: DrillRecord, journal: Journal): readonly FailedClient[] {
  if (journal.mapRow) return findInMap(record, journal, journal.mapRow)
  return record.faults.flatMap((fault) =>
    ((fault.mode ?? fault.crash) === undefined ? findHungClients : findInFailover)(record, journal, fault),
  )
}
