// Determines whether each service of a compose stack has recovered (contributing/measuring.md#the-recovery-of-each-service).
import type { Evidence } from '#schema/evidence.ts'
import { appRecoveryLimitMs, regionReturnLimitMs, type Runbook } from '#schema/runbook.ts'
import { emulatedFailovers } from '#schema/runbook-steps.ts'
import { loadClients } from '#schema/traffic.ts'
import { heldIn } from '#schema/connections.ts'
import type { DrillRecord } from '../record.ts'
import { connectionsOf } from './pools.ts'
import { findCrashLoops } from './crash-loops.ts'
import { DependencyMap } from './dependencies.ts'
import { mostFrequent } from './error-lines.ts'
import { findRepeatedErrors, type RepeatedError } from './new-errors.ts'
import { findStoppedUses, type StoppedUse } from './stopped-traffic.ts'
import { minSilenceMs, type Observation, type Symptom } from './symptom.ts'

/** A service with symptoms. */
export interface AffectedService {
  readonly name: string
  /** `undecided`: it has not been watched for long enough. `doubtful`: the baseline is too short to tell. */
  readonly state: 'failed' | 'undecided' | 'doubtful'
  readonly isStore: boolean
  readonly keepsExiting: boolean
  /** Its symptoms outlasted the limit, but not the drill. */
  readonly hasRecovered?: boolean
  /** The most frequent one. */
  readonly error: RepeatedError | undefined
  readonly stopped: readonly StoppedUse[]
}

/** The members of a cluster may need as long as a returning region. */
export function serviceRecoveryLimitMs(runbook: Runbook): number {
  const { objectives, topology } = runbook
  if (objectives['service-recovery'] !== undefined) return objectives['service-recovery']
  if (emulatedFailovers(runbook).length > 0) return appRecoveryLimitMs(objectives)
  if (topology.regions.length > 1 || objectives.rto === undefined) return regionReturnLimitMs(objectives)
  return Math.max(objectives.rto, appRecoveryLimitMs(objectives))
}

function findAffected(observation: Observation): readonly AffectedService[] {
  const allErrors = findRepeatedErrors(observation)
  const allLoops = findCrashLoops(observation)
  const allStopped = findStoppedUses(observation)
  return observation.services.flatMap(({ name }) => {
    const errors = allErrors.filter(({ service }) => service === name)
    const stopped = allStopped.filter(({ service }) => service === name)
    const loops = allLoops.filter(({ service }) => service === name)
    // Each symptom confirms the other, even if the baseline is too short for either.
    const hasBoth = errors.some(({ isLasting }) => isLasting) && stopped.some(({ isLasting }) => isLasting)
    const stateOf = ({ isLasting, isNew }: Symptom): AffectedService['state'] => {
      if (!isLasting) return 'undecided'
      return isNew || hasBoth ? 'failed' : 'doubtful'
    }
    const states = new Set([...errors, ...stopped, ...loops].map(stateOf))
    const state = (['failed', 'undecided', 'doubtful'] as const).find((candidate) => states.has(candidate))
    if (state === undefined) return []
    const isEvidence = (symptom: Symptom): boolean =>
      state !== 'failed' || stateOf(symptom) === 'failed' || symptom.isNew
    const error = mostFrequent(errors.filter(isEvidence))
    return {
      name,
      state,
      isStore: observation.map.isStore(name),
      keepsExiting: loops.some(isEvidence),
      error,
      stopped: stopped.filter(isEvidence),
    }
  })
}

/** Empty if every service has recovered, or if there is no evidence or no disturbance. */
export function findAffectedServices(
  runbook: Runbook,
  { services, traffic = [] }: Evidence,
): readonly AffectedService[] {
  if (!services?.disturbed) return []
  const { observed, disturbed } = services
  const dueMs = disturbed.toMs + serviceRecoveryLimitMs(runbook)
  const map = new DependencyMap(services.services, traffic)
  const ignore = runbook.topology.ignore ?? { errors: [], dependencies: [] }
  const asOf = (toMs: number) =>
    findAffected({ ...services, observed: { ...observed, toMs }, disturbed, dueMs, map, ignore })

  // A long hold must not hide that a service recovered too late.
  const late = asOf(Math.min(dueMs + minSilenceMs, observed.toMs)).filter(({ state }) => state === 'failed')
  const affected = new Map(asOf(observed.toMs).map((service) => [service.name, service]))
  for (const service of late)
    if (affected.get(service.name)?.state !== 'failed')
      affected.set(service.name, { ...service, hasRecovered: !affected.has(service.name) })

  // A store also logs the errors that it returns to a broken client.
  const hasBrokenClient = affected.values().some(({ state, isStore }) => state === 'failed' && !isStore)
  return [...affected.values()].filter(({ isStore, keepsExiting }) => keepsExiting || !(isStore && hasBrokenClient))
}

/** The services that still used a read-only connection to a store that logs errors. They may log none themselves. */
export function clientsBehindError({ name, error }: AffectedService, record: DrillRecord): readonly string[] {
  if (error === undefined) return []
  const active = record.faults.flatMap((fault) => heldIn(connectionsOf(record, fault), 'active'))
  return [...new Set(active.filter(({ store }) => store === name).map(({ service }) => service))]
}

/** The services that the load did not reach. Null if that is unknown, because some traffic was not counted. */
export function findUnexercised({ load }: Runbook, { services, traffic = [] }: Evidence): readonly string[] | null {
  if (services === undefined || traffic.some(({ endsMs }) => endsMs.length === 0)) return null
  const { observed, disturbed } = services
  const map = new DependencyMap(services.services, traffic)
  const baseline = { ...observed, toMs: disturbed?.fromMs ?? observed.toMs }
  const spans = [baseline]
  // An outage dilutes the traffic, and a standby may get its first request after it.
  if (disturbed !== null) spans.push(observed, { ...observed, fromMs: disturbed.toMs })
  const exercised = spans.flatMap((span) =>
    map.exercised(span, (load.rate * (span.toMs - span.fromMs)) / 1000, baseline),
  )
  const isCounted = (name: string): boolean => traffic.some(({ caller }) => caller === name)
  const endsOutside = map.edges.some(
    ({ caller, callee, protocol }) => caller === loadClients && protocol === 'tcp' && !isCounted(callee),
  )
  if (endsOutside && !services.services.every(({ name }) => isCounted(name))) return null
  return services.services
    .map(({ name }) => name)
    .filter((name) => isCounted(name) && !map.peersOf(name).some((peer) => exercised.includes(peer)))
}

/** The workers that the load kept busy. */
export function findBusyWorkers(runbook: Runbook, evidence: Evidence): readonly string[] {
  const idle = findUnexercised(runbook, evidence)
  if (idle === null) return []
  const { workers } = new DependencyMap(evidence.services!.services, evidence.traffic ?? [])
  return workers.filter((name) => !idle.includes(name))
}
