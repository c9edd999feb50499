// Determines whether each service of a compose stack has recovered.
import { hasTarget } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { heldIn } from '#schema/record/connections.ts'
import { appRecoveryLimitMs, regionReturnLimitMs, type Runbook } from '#schema/runbook/runbook.ts'
import { crashesIn, emulatedFailovers } from '#schema/runbook/runbook-steps.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { policy } from '../../policy.ts'
import type { DrillRecord } from '../record.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'
import { DependencyMap } from './dependencies.ts'
import { findRepeatedLines, type RepeatedLine } from './new-lines.ts'
import { connectionsOf } from './pools.ts'
import { findCrashLoop, findStoppedUses, type StoppedUse } from './subjects.ts'
import { findLostSubscriptions, type LostSubscription } from './subscriptions.ts'
import { type Assessment, disturbanceOf, type KillBacklog, type Scene, type ServiceRecord } from './symptom.ts'
import { withoutCrawl } from './without-crawl.ts'

/** A service with symptoms. It has the state of the worst one. */
export interface AffectedService extends Assessment {
  readonly name: string
  readonly isStore: boolean
  readonly keepsExiting: boolean
  /** In order of first occurrence. */
  readonly lines: readonly RepeatedLine[]
  readonly stopped: readonly StoppedUse[]
  readonly lostSubscriptions: readonly LostSubscription[]
}

/** The limit for a service's recovery. The members of a cluster may need as long as a returning region. */
export function serviceRecoveryLimitMs(runbook: Runbook): number {
  const { objectives, topology } = runbook
  if (objectives['service-recovery'] !== undefined) return objectives['service-recovery']
  if (emulatedFailovers(runbook).length + crashesIn(runbook).length > 0) return appRecoveryLimitMs(objectives)
  if (topology.regions.length > 1 || objectives.rto === undefined) return regionReturnLimitMs(objectives)
  return Math.max(objectives.rto, appRecoveryLimitMs(objectives))
}

/** Whether requests succeeded at the end. While they fail, a worker has nothing to do. */
export function isServingAtEnd({ context, incidents }: DrillMetrics): boolean {
  return context.record.interruption === null && (incidents.at(-1)?.restored.ongoingOutageMs ?? null) === null
}

const worstFirst = ['failed', 'lasting', 'open', 'fading'] as const

function findAffected(scene: Scene): readonly AffectedService[] {
  return scene.services.flatMap((service) => {
    if (service.isLost || service.isStopped) return []
    const lines = findRepeatedLines(service, scene)
    const stopped = findStoppedUses(service, scene)
    const loops = findCrashLoop(service, scene)
    const subscriptions = findLostSubscriptions(service, scene)
    const all = [...lines, ...stopped, ...loops, ...subscriptions]
    const state = worstFirst.find((candidate) => all.some((symptom) => symptom.state === candidate))
    if (state === undefined) return []
    const isWorst = (symptom: Assessment): boolean => symptom.state === state
    // Once a service has failed, also report its undecided symptoms, because the drill does not wait for them to be
    // decided.
    const isReported = (symptom: Assessment): boolean =>
      isWorst(symptom) || (state === 'failed' && symptom.state !== 'fading')
    return {
      name: service.name,
      state,
      hasEnded: all.filter(isWorst).every(({ hasEnded }) => hasEnded),
      needsTime: state !== 'failed' && all.some(({ needsTime }) => needsTime),
      neededHealthyMs: Math.max(...all.map(({ neededHealthyMs = 0 }) => neededHealthyMs)),
      doubt: all.filter(isWorst).find(({ doubt }) => doubt)?.doubt,
      isStore: scene.map.isStore(service.name),
      keepsExiting: loops.some(isReported),
      lines: lines.filter(lines.some(isWorst) ? isWorst : isReported),
      stopped: stopped.filter(isReported),
      lostSubscriptions: subscriptions.filter(isReported),
    }
  })
}

export type RecoveryRecord = ServiceRecord & Pick<DrillRecord, 'operations'>

function findKillBacklog({ originNs, faults, operations, evidence }: RecoveryRecord): KillBacklog {
  const workers = faults.flatMap((fault) => fault.backlog?.workers.filter((name) => hasTarget(fault, name)) ?? [])
  if (workers.length === 0) return { workers, jobs: [] }
  const jobs = operations.flatMap(({ kind, key, doneNs }) => {
    const { absentNs, foundNs } = evidence.effects?.byKey[key] ?? {}
    if (kind !== 'write' || !absentNs || !foundNs) return []
    return { doneMs: sinceMs(originNs, foundNs), waitedMs: sinceMs(BigInt(doneNs), absentNs) }
  })
  return { workers, jobs }
}

/**
 * Finds the services with symptoms. Empty if every service has recovered, or if there is no evidence or no disturbance.
 * @param isServing false if requests still failed at the end
 */
export function findAffectedServices(
  record: RecoveryRecord,
  { isServing }: Pick<Scene, 'isServing'>,
): readonly AffectedService[] {
  const { services, traffic = [], subscribers = [], freshWorld } = withoutCrawl(record.evidence)
  const disturbed = disturbanceOf(record)
  if (services === undefined || disturbed === null) return []
  const { observed } = services
  const dueMs = disturbed.toMs + serviceRecoveryLimitMs(record.runbook)
  const map = new DependencyMap(services.services, traffic)
  const { accept = nothingAccepted } = record.runbook.topology
  const backlog = findKillBacklog(record)
  const asOf = (toMs: number) =>
    findAffected({
      ...services,
      observed: { ...observed, toMs },
      disturbed,
      dueMs,
      isServing,
      map,
      accept,
      subscribers,
      freshWorld,
      backlog,
    })

  const affected = new Map(asOf(observed.toMs).map((service) => [service.name, service]))
  // Also assess the services as of the end of the limit, or a long `hold` step would hide that one recovered too late.
  const overdueMs = dueMs + policy.windowMs
  for (const service of observed.toMs > overdueMs ? asOf(overdueMs) : [])
    if (service.state === 'failed' && affected.get(service.name)?.state !== 'failed')
      affected.set(service.name, { ...service, hasEnded: !affected.has(service.name) })

  // If a client has failed, do not blame a store for its log, which also has the errors that it returns to that client.
  const hasBrokenClient = affected.values().some(({ state, isStore }) => state === 'failed' && !isStore)
  return [...affected.values()].filter(({ isStore, keepsExiting }) => keepsExiting || !(isStore && hasBrokenClient))
}

/**
 * The services that still used a read-only connection to this store, and so may have caused the errors in its log. They
 * may log no errors themselves.
 */
export function clientsBehindError({ name, lines }: AffectedService, record: DrillRecord): readonly string[] {
  if (lines.length === 0) return []
  const active = record.faults.flatMap((fault) => heldIn(connectionsOf(record, fault), 'active'))
  return [...new Set(active.filter(({ store }) => store === name).map(({ service }) => service))]
}
