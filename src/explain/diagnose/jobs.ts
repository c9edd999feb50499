// Explains missing, late and repeated jobs by the time at which they were accepted (docs/reference/diagnosis.md#jobs).
import { exitsDuring } from '#judge/measure/history/exits.ts'
import { type ClientOperation, toClientOperation } from '#judge/measure/history/operations.ts'
import { intervalMs } from '#judge/measure/services/dependencies.ts'
import { lastUntil } from '#judge/measure/sorted.ts'
import type { EffectResult } from '#judge/measure/workloads/effect.ts'
import type { Diagnosis } from '#schema/journal/diagnosis.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatCount, formatList, formatMs, itOrThem, wasOrWere } from '#schema/values.ts'
import { writesIn } from '#judge/measure/workloads/account.ts'
import { memoize } from '#util/memoize.ts'
import { jobsLostInCrash } from './crash.ts'
import {
  asCauses,
  coincidingErrors,
  describeAcceptance,
  errorsAround,
  type Explanation,
  jobErrorsIn,
  quoteError,
  runningMs,
  wereAcknowledgedBlindly,
  type Writes,
} from './damage.ts'
import type { Line } from './logs.ts'
import type { Outage } from './outage.ts'
import { explainRepeats } from './repeats.ts'
import { isWhileDown, rateOf, type ServiceRoles, findServiceRoles } from './service-roles.ts'

/** A route with less than this fraction of its usual traffic carries only heartbeats and retransmissions. */
const idleRatio = 0.25
/** If request handlers and workers share several stores, the job queue is assumed to be one of these kinds. */
const queueKinds = ['broker', 'kafka', 'redis']
/**
 * At least this many jobs must be missing to conclude that they never reached the queue. A queue that has not noticed a
 * worker's death can lose a few jobs too, one for each of the worker's threads.
 */
const minUnqueuedJobs = 10

interface Case {
  readonly outage: Outage
  readonly roles: ServiceRoles
  readonly effects: EffectResult
}

/** The jobs that one cause accounts for. */
interface Finding {
  readonly jobs: Writes
  readonly explanations: readonly Explanation[]
}
type Finder = (drillCase: Case, jobs: Writes) => Finding | undefined

function isOwn({ context: { causes }, incident }: Outage, { doneMs }: ClientOperation): boolean {
  return (lastUntil(causes, doneMs, ({ t0Ms }) => t0Ms - runningMs) ?? causes[0])?.id === incident.cause.id
}

const missingOf = memoize(({ waits }: EffectResult) => waits.filter(({ isMissing }) => isMissing))

const repeatedJobsOf = memoize(({ effects, record }: Outage['context']): Writes => {
  const keys = new Set(effects?.repeated)
  return record.operations
    .filter(({ kind, key }) => kind === 'write' && keys.has(key))
    .map((write) => toClientOperation(write, record.originNs))
    .toSorted((left, right) => left.doneMs - right.doneMs)
})

function describeMissing(outage: Outage, jobs: Writes): string {
  return describeAcceptance(outage, formatCount(jobs.length, 'missing job'), jobs)
}

function jobErrorsOf({ outage, roles }: Case, jobs: Writes): readonly Line[] {
  return jobErrorsIn(errorsAround(outage, roles, roles.workers, jobs), jobs)
}

/**
 * Whether the workers kept getting replies from another store during the fault, which shows that the failed dependency
 * is not their queue.
 */
function keptReceiving(roles: ServiceRoles): boolean {
  const route = [roles.workers, roles.sharedStores.filter((name) => name !== roles.dependency)] as const
  return rateOf(roles, route, 'replies', roles.down) > 2 * idleRatio * rateOf(roles, route, 'replies', roles.baseline)
}

function mayHoldJobs({ outage, roles }: Case): boolean {
  const { services } = outage.context.record.evidence.services!
  const isQueue = (store: string): boolean =>
    services.some(({ name, product = '' }) => name === store && queueKinds.includes(product))
  const { sharedStores, dependency = '' } = roles
  // A broker that no request handler uses can still hold the jobs, if a relay publishes them.
  if (!sharedStores.includes(dependency))
    return isQueue(dependency) && new Set(roles.callers.map((name) => roles.map.peersOf(name)[0])).size > 1
  return (isQueue(dependency) || !sharedStores.some(isQueue)) && !keptReceiving(roles)
}

/** The callers that send a message for most writes, and normally get no reply. */
function findOneWaySenders({ outage, roles }: Case): readonly string[] {
  const { fromMs, toMs } = roles.baseline
  const writes = outage.context.acks.filter(({ doneMs }) => doneMs > fromMs && doneMs < toMs)
  const writeRate = (1000 * writes.length) / (toMs - fromMs)
  return roles.callers.filter((name) => {
    const route = [[name], [roles.dependency!]] as const
    const messages = rateOf(roles, route, 'messages', roles.baseline)
    return messages > writeRate / 2 && rateOf(roles, route, 'replies', roles.baseline) < idleRatio * messages
  })
}

const unconfirmed: Finder = (drillCase, missing) => {
  const { outage, roles, effects } = drillCase
  const { dependency: store, handlers, callers } = roles
  const jobs = missing.filter(({ doneMs }) => doneMs >= outage.t0Ms)
  if (store === undefined || jobs.length === 0 || !roles.map.isStore(store)) return undefined
  // The jobs that failed in a worker, or wait for a stopped one, did reach the queue.
  const mayBeQueued = effects.backlog === null ? keptPublishing(roles, outage) : effects.backlog * 2 >= jobs.length
  if (jobErrorsOf(drillCase, jobs).length * 2 >= jobs.length || (effects.outstanding.length > 0 && mayBeQueued))
    return undefined
  const publishers = handlers.filter((name) => callers.includes(name))
  const isBlind = publishers.length > 0 && !keptReceiving(roles) && wereAcknowledgedBlindly(outage, roles, jobs)
  const services = isBlind ? publishers : findOneWaySenders(drillCase)
  if (services.length === 0) return undefined
  const whileDown = jobs.filter((job) => isWhileDown(roles, job))
  const proof = isBlind
    ? `acknowledged ${whileDown.length} of them while it could not reach ${store}`
    : `never gets a reply to the jobs that it sends to ${store}`
  const explanation: Explanation = {
    summary: `${describeMissing(outage, jobs)}. ${formatList(services)} ${proof}, so it publishes without a confirmation`,
    blame: { symptom: 'unconfirmed', services, store },
    ...quoteError(errorsAround(outage, roles, services, jobs), jobs),
  }
  return { jobs, explanations: [explanation] }
}

/**
 * Whether the request handlers kept publishing jobs. False only if the handlers that use the failed dependency sent it
 * almost nothing after its return.
 */
function keptPublishing(roles: ServiceRoles, { incident }: Outage): boolean {
  const route = [roles.handlers.filter((name) => roles.callers.includes(name)), roles.targets] as const
  const after = rateOf(roles, route, 'messages', { fromMs: roles.backMs, toMs: incident.untilMs })
  return !(after < idleRatio * rateOf(roles, route, 'messages', roles.baseline))
}

const wereKilled = ({ fault, targets }: ServiceRoles, services: readonly string[]): boolean =>
  fault.killsProcesses === true && targets.every((name) => services.includes(name))

/** The workers whose processes ended. A queue that has not noticed a kill may pass on jobs until the restart. */
function findDeaths({ outage, roles }: Case) {
  const { record } = outage.context
  const event = `${wasOrWere(roles.targets.length)} killed`
  if (wereKilled(roles, roles.workers)) return { services: roles.targets, untilMs: roles.backMs, event }
  const exits = exitsDuring(record, roles.fault).flatMap(({ container, atNs }) => {
    const service = roles.workers.find((name) => container.startsWith(`${name}.`))
    return service === undefined ? [] : { service, atMs: sinceMs(record.originNs, atNs) }
  })
  if (exits.length === 0) return undefined
  return { services: [...new Set(exits.map(({ service }) => service))], untilMs: exits.at(-1)!.atMs, event: 'exited' }
}

/**
 * Explains a pause in the jobs by blaming the workers that use the failed dependency. A worker that was itself killed
 * is not blamed, because it has no old connection after its restart.
 */
function explainPause({ outage, roles }: Case, jobs: Writes, predicate: string): readonly Explanation[] {
  if (wereKilled(roles, roles.workers))
    return [
      { summary: `${formatList(roles.targets)} ${predicate}`, isSymptom: true },
      ...coincidingErrors(outage, roles, jobs),
    ]
  const services = roles.workers.filter((name) => roles.callers.includes(name))
  if (services.length === 0) return []
  const errors = errorsAround(outage, roles, services, jobs)
  const afterwards = errors.filter(({ atMs }) => outage.t0Ms + atMs > roles.backMs)
  const quote = quoteError(afterwards.length > 0 ? afterwards : errors, jobs)
  const summary = `${formatList(services)} ${predicate}`
  return [{ summary, blame: { symptom: 'stopped', services }, isSymptom: true, ...quote }]
}

/**
 * Finds the missing jobs of a worker that has stopped working. This needs evidence from the backlog or the traffic,
 * because the last jobs would also be missing if they had never reached the queue, or had been dropped.
 */
const stopped: Finder = (drillCase, missing) => {
  const { outage, roles, effects } = drillCase
  const newestMs = effects.waits.findLast(({ isMissing }) => !isMissing)?.write.sentMs ?? -Infinity
  const jobs = missing.filter(({ doneMs }) => doneMs >= newestMs)
  if (effects.outstanding.length === 0 || jobs.length === 0 || effects.backlog === 0) return undefined
  const afterwards = { fromMs: roles.backMs - intervalMs, toMs: outage.incident.untilMs }
  const isSilent = rateOf(roles, [roles.workers, roles.sharedStores], 'replies', afterwards) === 0
  const hasSign = jobs.at(-1)!.sentMs > roles.backMs ? keptPublishing(roles, outage) : isSilent
  if (effects.backlog === null && !hasSign) return undefined
  const predicate = `stopped working: it did none of the last ${formatCount(jobs.length, 'job')}, although the fault had ended`
  const explanations = explainPause(drillCase, jobs, predicate)
  return explanations.length === 0 ? undefined : { jobs, explanations }
}

const notQueued: Finder = (drillCase, missing) => {
  const { outage, roles, effects } = drillCase
  const jobs = missing.filter((job) => isWhileDown(roles, job))
  const accepted = outage.context.acks.filter((job) => isWhileDown(roles, job))
  if (jobs.length < Math.max(minUnqueuedJobs, (1 - idleRatio) * accepted.length) || effects.backlog) return undefined
  const isKilled = wereKilled(roles, roles.workers)
  const areOnlyWorkers = roles.callers.length > 0 && roles.callers.every((name) => roles.workers.includes(name))
  const isCutOff = areOnlyWorkers && roles.sharedStores.includes(roles.dependency!) && mayHoldJobs(drillCase)
  if (!isKilled && (!isCutOff || jobErrorsOf(drillCase, jobs).length > 0)) return undefined
  const services = isKilled ? roles.targets : roles.callers
  const summary = `${jobs.length} of the ${accepted.length} jobs that were accepted while ${formatList(services)} was unavailable are missing, so no queue kept them for it`
  return { jobs, explanations: [{ summary, blame: { symptom: 'not-queued', services } }] }
}

/**
 * Finds the jobs that a queue table still reserves for a dead worker. A table counts as the queue if it has the keys of
 * missing jobs, but few keys of finished ones. A table whose entries expire is ignored, because it only holds the jobs'
 * status.
 */
const reserved: Finder = (drillCase, missing) => {
  const death = findDeaths(drillCase)
  const finished = drillCase.effects.waits.filter(({ isMissing }) => !isMissing)
  const held = missing.filter(({ sentMs }) => death !== undefined && sentMs < death.untilMs)
  const queue = drillCase.outage.context.record.finalReads.tables?.after.find(
    ({ rows, expires }) =>
      !expires &&
      held.some(({ key }) => key in rows) &&
      finished.filter(({ write }) => write.key in rows).length * 2 < finished.length,
  )
  if (death === undefined || queue === undefined || drillCase.effects.outstanding.length > 0) return undefined
  const { services, event } = death
  const jobs = held.filter(({ key }) => key in queue.rows)
  const them = itOrThem(jobs.length)
  const summary = `${describeMissing(drillCase.outage, jobs)}. ${formatList(services)} ${event} before finishing ${them}. Later jobs are done and ${queue.name} still has ${them}, so the queue reserves ${them} for the dead worker`
  return { jobs, explanations: [{ summary, blame: { symptom: 'redelivered-late', services } }] }
}

const diedWithWorker: Finder = (drillCase, missing) => {
  const { outage, effects } = drillCase
  const death = findDeaths(drillCase)
  const held = missing.filter(({ sentMs }) => death !== undefined && sentMs < death.untilMs)
  const { length } = held.slice(effects.backlog ?? 0)
  // A queue that was killed may have lost the jobs itself.
  const wasQueueKilled = wereKilled(drillCase.roles, drillCase.roles.sharedStores) && mayHoldJobs(drillCase)
  if (death === undefined || length === 0 || wasQueueKilled) return undefined
  const { services, event } = death
  const worker = formatList(services)
  const them = itOrThem(held.length)
  const early = `${worker} acknowledges a job before it is done`
  // Only the queue's length distinguishes an early acknowledgment from a long lease.
  const conclusion =
    effects.backlog === null
      ? `nothing delivered ${them} again in time. Either ${early}, or the queue still reserves ${them} for the dead worker`
      : `the queue no longer has ${length === held.length ? them : `${length} of them`}, so ${early}`
  const explanation: Explanation = {
    summary: `${describeMissing(outage, held)}. ${worker} ${event} before finishing ${them}, and ${conclusion}`,
    blame: { symptom: 'acknowledged-early', services },
  }
  return { jobs: held, explanations: [explanation] }
}

const diedWithHandler: Finder = ({ outage, roles, effects }, missing) => {
  const jobs = missing.filter(({ sentMs }) => sentMs < roles.down.fromMs)
  if (!wereKilled(roles, roles.handlers) || jobs.length === 0 || effects.backlog) return undefined
  const summary = `${describeMissing(outage, jobs)}. ${formatList(roles.targets)} was killed then, which suggests that ${jobs.length === 1 ? 'the job was' : 'they were'} only in its memory`
  return { jobs, explanations: [{ summary, blame: { symptom: 'unconfirmed', services: roles.targets } }] }
}

/**
 * Finds the jobs that a worker failed and did not retry. If the failed dependency is the queue, only an error about a
 * specific job is evidence, because a worker always logs errors when it loses its queue.
 */
const dropped: Finder = (drillCase, jobs) => {
  const { outage, roles, effects } = drillCase
  const jobErrors = jobErrorsOf(drillCase, jobs)
  const hasLostOtherStore =
    roles.dependency !== undefined && !mayHoldJobs(drillCase) && (effects.backlog ?? 0) < jobs.length
  const affected = hasLostOtherStore ? roles.workers.filter((name) => roles.callers.includes(name)) : []
  // A few failed jobs do not account for many missing ones.
  const errors = jobErrors.length * 2 >= jobs.length ? jobErrors : errorsAround(outage, roles, affected, jobs)
  if (errors.length === 0) return undefined
  const services = [...new Set(errors.map(({ service }) => service))]
  const explanation: Explanation = {
    summary: `${describeMissing(outage, jobs)}. ${formatList(services)} failed at that time, and did not try again`,
    blame: { symptom: 'dropped', services },
    ...quoteError(errors, jobs),
  }
  return { jobs, explanations: [explanation] }
}

const stillQueued: Finder = ({ outage, roles: { workers }, effects }, jobs) => {
  if ((effects.backlog ?? 0) < jobs.length || effects.outstanding.length > 0 || workers.length === 0) return undefined
  const summary = `${describeMissing(outage, jobs)}. The queue still has as many, but delivered only later jobs`
  return { jobs, explanations: [{ summary, blame: { symptom: 'redelivered-late', services: workers } }] }
}

const timedOut: Finder = ({ outage, roles, effects }, missing) => {
  const keys = new Set(effects.timedOut.map(({ key }) => key))
  const jobs = missing.filter(({ key }) => keys.has(key))
  if (jobs.length === 0) return undefined
  const explanation: Explanation = {
    summary: `${describeMissing(outage, jobs)}. ${formatList(roles.targets)} gave up while firedrill delayed its messages before the kill, and did not try again`,
    blame: { symptom: 'dropped', services: roles.targets },
    ...quoteError(errorsAround(outage, roles, roles.targets, jobs), jobs),
  }
  return { jobs, explanations: [explanation] }
}

/** Each finder sees only the jobs that the earlier ones have left. */
const finders = [
  timedOut,
  unconfirmed,
  stopped,
  notQueued,
  reserved,
  diedWithWorker,
  diedWithHandler,
  dropped,
  stillQueued,
]

/** False if most of the jobs should have been done before the fault. */
function coincideWithFault({ t0Ms }: Outage, { waits }: EffectResult, jobs: Writes): boolean {
  const done = waits.filter(({ foundMs }) => foundMs < t0Ms)
  const longestMs = done.reduce((longest, { write, foundMs }) => Math.max(longest, foundMs - write.doneMs), 0)
  return jobs.filter(({ doneMs }) => doneMs + longestMs + runningMs > t0Ms).length * 2 > jobs.length
}

function explainMissing(
  outage: Outage,
  roles: ServiceRoles | undefined,
  effects: EffectResult,
  explainedJobs: Writes,
): readonly Explanation[] {
  // Ignore effects that were found and then vanished: the job ran, and the store lost its result.
  const waits = missingOf(effects).filter(({ foundMs }) => foundMs === Infinity)
  const missing: Writes = writesIn(waits).filter((write) => isOwn(outage, write) && !explainedJobs.includes(write))
  if (missing.length === 0 || effects.doubt !== null) return []
  const explanations: Explanation[] = []
  let rest = missing
  const isOpen =
    roles !== undefined && !roles.fault.emptiedTables?.length && coincideWithFault(outage, effects, missing)
  for (const find of finders) {
    const finding = isOpen && rest.length > 0 ? find({ outage, roles, effects }, rest) : undefined
    const explained = new Set(finding?.jobs)
    explanations.push(...(finding?.explanations ?? []))
    rest = rest.filter((job) => !explained.has(job))
  }
  if (rest.length * 2 < missing.length) return explanations
  return [
    ...explanations,
    { summary: describeMissing(outage, rest), isSymptom: true },
    ...coincidingErrors(outage, roles, rest),
  ]
}

/** Explains late jobs. A worker that is merely slow keeps finishing jobs in their order, and gets no cause. */
function explainLate(outage: Outage, roles: ServiceRoles | undefined, effects: EffectResult): readonly Explanation[] {
  const late = effects.late.filter(({ isMissing, write }) => !isMissing && isOwn(outage, write))
  if (late.length === 0) return []
  const jobs = late.map(({ write }) => write).toSorted((left, right) => left.doneMs - right.doneMs)
  const summary = describeAcceptance(outage, formatCount(jobs.length, 'late job'), jobs)
  if (roles === undefined) return [{ summary, isSymptom: true }]
  const own = { outage, roles, effects }
  const resumedMs = late.reduce((first, { absentMs }) => Math.min(first, absentMs), Infinity)
  const meanwhile = effects.waits.filter(
    ({ absentMs, foundMs }) => absentMs > roles.backMs && foundMs < resumedMs - runningMs,
  )
  const pause = formatMs(resumedMs - roles.backMs)
  if (meanwhile.length === 0 && resumedMs > roles.backMs && keptPublishing(roles, outage)) {
    const explanations = explainPause(own, jobs, `did no job for ${pause} after the fault had ended`)
    if (explanations.length > 0) return explanations
  }
  const death = findDeaths(own)
  if (death === undefined || !meanwhile.some(({ write }) => write.sentMs > jobs.at(-1)!.doneMs))
    return [{ summary, isSymptom: true }, ...coincidingErrors(outage, roles, jobs)]
  const { services, event } = death
  const redelivery = `${formatList(services)} ${event}, and the queue delivered them again only after later jobs`
  return [{ summary: `${summary}. ${redelivery}`, blame: { symptom: 'redelivered-late', services } }]
}

export function jobCauses(outage: Outage): Diagnosis['causes'] {
  const { effects } = outage.context
  if (effects === undefined) return []
  const roles = findServiceRoles(outage)
  const repeated = repeatedJobsOf(outage.context).filter((write) => isOwn(outage, write))
  const missing = writesIn(missingOf(effects)).filter((write) => isOwn(outage, write))
  const inCrash = jobsLostInCrash(outage, roles, missing)
  return [
    ...inCrash.causes.map((cause) => ({ topic: 'jobs' as const, ...cause })),
    ...asCauses('jobs', [
      ...explainMissing(outage, roles, effects, inCrash.writes),
      ...explainRepeats(outage, roles, repeated),
      ...explainLate(outage, roles, effects),
    ]),
  ]
}
