// Explains missing, late and repeated jobs by the time at which they were accepted (docs/reference/diagnosis.md#jobs).
import { exitsDuring } from '#judge/measure/history/exits.ts'
import { type ClientOperation, toClientOperation } from '#judge/measure/history/operations.ts'
import type { EffectResult } from '#judge/measure/workloads/effect.ts'
import type { Diagnosis } from '#schema/journal/diagnosis.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { jobsLostInCrash } from './crash.ts'
import {
  asCauses,
  coincidingErrors,
  describeTimes,
  errorsAround,
  type Explanation,
  jobErrorsIn,
  listOf,
  quoteError,
  wereAcknowledgedBlindly,
  type Writes,
} from './damage.ts'
import { evidenceOf } from './logs.ts'
import type { Outage } from './outage.ts'
import { isWhileDown, rateOf, type Scene, sceneOf } from './scene.ts'

/** A job that was accepted this shortly before a fault may still be running, and so belongs to that fault. */
const runningMs = 2000
/** A route with less than this fraction of its usual traffic carries only heartbeats and retransmissions. */
const idleRatio = 0.25
/** Of several stores that handlers and workers share, the jobs are in one of these kinds. */
const queueKinds = ['broker', 'kafka', 'redis']
/** Fewer repeats after the recovery may be the last retries. */
const minLastingRepeats = 3
const leadershipWords = /leader|elected|\block\b|\blease\b/i

interface Case {
  readonly outage: Outage
  readonly scene: Scene
  readonly effects: EffectResult
}

/** The jobs that one cause accounts for. */
interface Finding {
  readonly jobs: Writes
  readonly explanations: readonly Explanation[]
}
type Finder = (own: Case, jobs: Writes) => Finding | undefined

function isOwn({ context: { causes }, incident }: Outage, { doneMs }: ClientOperation): boolean {
  return (causes.findLast(({ t0Ms }) => t0Ms - runningMs <= doneMs) ?? causes[0])?.id === incident.cause.id
}

const countMissing = ({ length }: Writes): string => formatCount(length, 'missing job')
const were = ({ length }: Writes): string => (length === 1 ? 'was' : 'were')

/** Whether the workers went on receiving from another store, so that the dependency is not their queue. */
function keptReceiving(scene: Scene): boolean {
  const route = [scene.workers, scene.sharedStores.filter((name) => name !== scene.dependency)] as const
  return rateOf(scene, route, 'replies', scene.down) > 2 * idleRatio * rateOf(scene, route, 'replies', scene.baseline)
}

function mayHoldJobs({ outage, scene }: Case): boolean {
  const { services } = outage.context.record.evidence.services!
  const isQueue = (store: string): boolean =>
    services.some(({ name, product = '' }) => name === store && queueKinds.includes(product))
  const { sharedStores, dependency = '' } = scene
  // A relay may feed a broker that no handler uses.
  if (!sharedStores.includes(dependency))
    return isQueue(dependency) && new Set(scene.callers.map((name) => scene.map.peersOf(name)[0])).size > 1
  return (isQueue(dependency) || !sharedStores.some(isQueue)) && !keptReceiving(scene)
}

/** The callers that send a message for most writes, and normally get no reply. */
function findOneWaySenders({ outage, scene }: Case): readonly string[] {
  const { fromMs, toMs } = scene.baseline
  const writes = outage.context.acks.filter(({ doneMs }) => doneMs > fromMs && doneMs < toMs)
  const writeRate = (1000 * writes.length) / (toMs - fromMs)
  return scene.callers.filter((name) => {
    const route = [[name], [scene.dependency!]] as const
    const messages = rateOf(scene, route, 'messages', scene.baseline)
    return messages > writeRate / 2 && rateOf(scene, route, 'replies', scene.baseline) < idleRatio * messages
  })
}

const unconfirmed: Finder = (own, missing) => {
  const { outage, scene } = own
  const { dependency: store, handlers, callers, workers } = scene
  const jobs = missing.filter(({ doneMs }) => doneMs >= outage.t0Ms)
  if (store === undefined || jobs.length === 0 || !scene.map.isStore(store)) return undefined
  const failures = jobErrorsIn(errorsAround(outage, scene, workers, jobs), jobs)
  if (failures.length * 2 >= jobs.length) return undefined
  const publishers = handlers.filter((name) => callers.includes(name))
  const isBlind = publishers.length > 0 && !keptReceiving(scene) && wereAcknowledgedBlindly(outage, scene, jobs)
  const services = isBlind ? publishers : findOneWaySenders(own)
  // The jobs that wait for a stopped consumer are not lost.
  const hasDrained = own.effects.outstanding === 0 || (own.effects.backlog ?? 0) * 2 < jobs.length
  if (services.length === 0 || !hasDrained) return undefined
  if (own.effects.outstanding > 0 && own.effects.backlog === null && keptPublishing(scene, outage)) return undefined
  const whileDown = jobs.filter((job) => isWhileDown(scene, job))
  const times = `${countMissing(jobs)} ${were(jobs)} accepted ${describeTimes(outage, jobs)}`
  const proof = isBlind
    ? `${listOf(services)} acknowledged ${whileDown.length} of them while it could not reach ${store}`
    : `${listOf(services)} sends jobs to ${store} without getting a reply`
  const explanation: Explanation = {
    summary: `${times}. ${proof}, so it publishes without waiting for a confirmation`,
    blame: { symptom: 'unconfirmed', services, store },
    ...quoteError(errorsAround(outage, scene, services, jobs), jobs),
  }
  return { jobs, explanations: [explanation] }
}

/** False only if handlers that had lost the dependency sent it almost nothing after its return. */
function keptPublishing(scene: Scene, { incident }: Outage): boolean {
  const route = [scene.handlers.filter((name) => scene.callers.includes(name)), scene.targets] as const
  const after = rateOf(scene, route, 'messages', { fromMs: scene.backMs, toMs: incident.untilMs })
  return !(after < idleRatio * rateOf(scene, route, 'messages', scene.baseline))
}

/** The services among the candidates whose processes ended, and the time by which they had. */
function findDeaths({ outage, scene: { fault, targets, down } }: Case, candidates: readonly string[]) {
  const { record } = outage.context
  if (fault.killsProcesses && targets.every((name) => candidates.includes(name)))
    return { services: targets, atMs: down.fromMs, event: 'was killed' }
  const exits = exitsDuring(record, fault).flatMap(({ container, atNs }) => {
    const service = candidates.find((name) => container.startsWith(`${name}.`))
    return service === undefined ? [] : { service, atMs: sinceMs(record.originNs, atNs) }
  })
  if (exits.length === 0) return undefined
  return { services: [...new Set(exits.map(({ service }) => service))], atMs: exits.at(-1)!.atMs, event: 'exited' }
}

/** A broker that has not noticed the death of a worker may pass it a few more jobs, but not most of them. */
const notQueued: Finder = ({ outage, scene, effects }, missing) => {
  const { fault, targets, workers } = scene
  const isCutOff =
    fault.links !== undefined && scene.callers.length > 0 && scene.callers.every((name) => workers.includes(name))
  const isKilled = fault.killsProcesses === true && targets.every((name) => workers.includes(name))
  const jobs = missing.filter((job) => isWhileDown(scene, job))
  const accepted = outage.context.acks.filter((job) => isWhileDown(scene, job))
  if (!(isKilled || isCutOff) || effects.outstanding > 0 || effects.backlog) return undefined
  if (jobs.length < 2 || jobs.length < (1 - idleRatio) * accepted.length) return undefined
  const services = isKilled ? targets : scene.callers
  if (
    !isKilled &&
    (!mayHoldJobs({ outage, scene, effects }) ||
      jobErrorsIn(errorsAround(outage, scene, services, jobs), jobs).length > 0)
  )
    return undefined
  const summary = `${jobs.length} of the ${accepted.length} jobs that were accepted while ${listOf(services)} was unavailable are missing, so no queue kept them for it`
  return { jobs, explanations: [{ summary, blame: { symptom: 'not-queued', services } }] }
}

const diedWithWorker: Finder = (own, missing) => {
  const { outage, scene, effects } = own
  const death = findDeaths(own, scene.workers)
  const jobs = missing.filter(({ sentMs }) => death && sentMs < Math.max(death.atMs, scene.backMs))
  if (death === undefined || jobs.length === 0) return undefined
  const { services, event } = death
  const worker = listOf(services)
  const held = `${worker} ${event} while it held ${countMissing(jobs)}, accepted ${describeTimes(outage, jobs)}`
  const queued = Math.min(effects.backlog ?? 0, jobs.length)
  const explanations: Explanation[] = []
  if (queued < jobs.length) {
    const proof =
      effects.backlog === null
        ? 'Nothing delivered them again'
        : `The queue no longer has ${jobs.length - queued} of them`
    const inference = effects.backlog === null ? 'which suggests that' : 'so'
    explanations.push({
      summary: `${held}. ${proof}, ${inference} ${worker} acknowledges a job before it is done`,
      blame: { symptom: 'acknowledged-early', services },
    })
  }
  if (queued > 0)
    explanations.push({
      summary: `${explanations.length === 0 ? `${held}. ` : ''}The queue still has ${formatCount(queued, 'job')}, but has not delivered them again`,
      blame: { symptom: 'redelivered-late', services },
    })
  return { jobs, explanations }
}

const diedWithHandler: Finder = ({ outage, scene: { fault, targets, handlers, down }, effects }, missing) => {
  const jobs = missing.filter(({ sentMs }) => sentMs < down.fromMs)
  const isKilled = fault.killsProcesses && targets.every((name) => handlers.includes(name))
  if (!isKilled || jobs.length === 0 || effects.backlog) return undefined
  const summary = `${countMissing(jobs)} ${were(jobs)} accepted ${describeTimes(outage, jobs)}, and disappeared when ${listOf(targets)} was killed, which suggests that they were only in its memory`
  return { jobs, explanations: [{ summary, blame: { symptom: 'unconfirmed', services: targets } }] }
}

/** A worker logs errors whenever it loses its queue, so only one about a single job is evidence then. */
const dropped: Finder = (own, jobs) => {
  const { outage, scene } = own
  const errors = errorsAround(outage, scene, scene.workers, jobs)
  const jobErrors = jobErrorsIn(errors, jobs)
  const hasLostOtherStore = scene.dependency !== undefined && !mayHoldJobs(own)
  const others = hasLostOtherStore ? errors.filter(({ service }) => scene.callers.includes(service)) : []
  // A few failed jobs do not account for many missing ones.
  const evidence = jobErrors.length * 2 >= jobs.length ? jobErrors : others
  const isTimely = jobs.filter(({ doneMs }) => doneMs > outage.t0Ms - errorLeadMs(own)).length * 2 > jobs.length
  if (evidence.length === 0 || !isTimely) return undefined
  const services = [...new Set(evidence.map(({ service }) => service))]
  const explanation: Explanation = {
    summary: `${countMissing(jobs)} ${were(jobs)} accepted ${describeTimes(outage, jobs)}. ${listOf(services)} failed at that time, and did not try again`,
    blame: { symptom: 'dropped', services },
    ...quoteError(evidence, jobs),
  }
  return { jobs, explanations: [explanation] }
}

/** A job that was accepted earlier than this before the fault would normally have been done by then. */
function errorLeadMs({ outage, effects }: Case): number {
  const done = effects.waits.filter(({ foundMs }) => foundMs < outage.t0Ms)
  return done.reduce((longest, { write, foundMs }) => Math.max(longest, foundMs - write.doneMs), 0) + runningMs
}

function blameWorkers(
  { outage, scene }: Case,
  jobs: Writes,
  describe: (workers: string) => string,
): Finding | undefined {
  const affected = scene.workers.filter((name) => scene.callers.includes(name) || scene.targets.includes(name))
  if (affected.length === 0) return undefined
  const afterwards = errorsAround(outage, scene, affected, jobs).filter(({ atMs }) => outage.t0Ms + atMs > scene.backMs)
  const explanation: Explanation = {
    summary: describe(listOf(affected)),
    blame: { symptom: 'stopped', services: affected },
    ...quoteError(afterwards.length > 0 ? afterwards : errorsAround(outage, scene, affected, jobs), jobs),
  }
  return { jobs, explanations: [explanation] }
}

/** The last jobs are missing too if they never reached the queue, so there must be a sign that they did. */
const stopped: Finder = (own, missing) => {
  const { outage, scene, effects } = own
  const newestMs = effects.waits.findLast(({ isMissing }) => !isMissing)?.write.sentMs ?? -Infinity
  const jobs = missing.filter(({ doneMs }) => doneMs >= newestMs)
  if (effects.outstanding === 0 || jobs.length === 0 || effects.backlog === 0) return undefined
  const wereQueued =
    effects.backlog !== null || keptPublishing(scene, outage) || jobs.every(({ doneMs }) => doneMs < scene.down.fromMs)
  if (!wereQueued) return undefined
  return blameWorkers(
    own,
    jobs,
    (workers) =>
      `${workers} stopped working: it did none of the last ${formatCount(jobs.length, 'job')}, accepted ${describeTimes(outage, jobs)}, even after the fault had ended`,
  )
}

/** Each finder sees only the jobs that the earlier ones have left. */
const finders = [unconfirmed, stopped, notQueued, diedWithWorker, diedWithHandler, dropped]

function explainMissing(
  outage: Outage,
  scene: Scene | undefined,
  effects: EffectResult,
  explainedJobs: Writes,
): readonly Explanation[] {
  // An effect that was found and then vanished is the store's loss.
  const waits = effects.waits.filter(({ isMissing, foundMs }) => isMissing && foundMs === Infinity)
  const missing: Writes = waits
    .map(({ write }) => write)
    .filter((write) => isOwn(outage, write) && !explainedJobs.includes(write))
  if (missing.length === 0 || effects.doubt !== null) return []
  const explanations: Explanation[] = []
  let rest = missing
  for (const find of scene === undefined || scene.fault.emptiedTables?.length ? [] : finders) {
    const finding = rest.length === 0 ? undefined : find({ outage, scene: scene!, effects }, rest)
    const explained = new Set(finding?.jobs)
    explanations.push(...(finding?.explanations ?? []))
    rest = rest.filter((job) => !explained.has(job))
  }
  if (rest.length * 2 < missing.length) return explanations
  const summary = `${countMissing(rest)} ${were(rest)} accepted ${describeTimes(outage, rest)}`
  return [...explanations, { summary }, ...coincidingErrors(outage, scene, rest)]
}

/** A worker that is merely slow keeps finishing jobs in their order, and gets no cause. */
function explainLate(outage: Outage, scene: Scene | undefined, effects: EffectResult): readonly Explanation[] {
  const late = effects.late.filter(({ isMissing, write }) => !isMissing && isOwn(outage, write))
  if (late.length === 0) return []
  const jobs = late.map(({ write }) => write).toSorted((left, right) => left.doneMs - right.doneMs)
  const summary = `${formatCount(jobs.length, 'late job')} ${were(jobs)} accepted ${describeTimes(outage, jobs)}`
  if (scene === undefined) return [{ summary }]
  const own = { outage, scene, effects }
  const resumedMs = late.reduce((first, { absentMs }) => Math.min(first, absentMs), Infinity)
  const meanwhile = effects.waits.filter(
    ({ absentMs, foundMs }) => absentMs > scene.backMs && foundMs < resumedMs - runningMs,
  )
  const pause = formatMs(resumedMs - scene.backMs)
  if (meanwhile.length === 0 && resumedMs > scene.backMs && keptPublishing(scene, outage)) {
    const finding = blameWorkers(own, jobs, (workers) => `${workers} did no job for ${pause} after the fault had ended`)
    if (finding !== undefined) return finding.explanations
  }
  const death = findDeaths(own, scene.workers)
  if (death === undefined || !meanwhile.some(({ write }) => write.sentMs > jobs.at(-1)!.doneMs))
    return [{ summary }, ...coincidingErrors(outage, scene, jobs)]
  const { services, event } = death
  const redelivery = `${listOf(services)} ${event}, and the queue delivered them again only after later jobs`
  return [{ summary: `${summary}. ${redelivery}`, blame: { symptom: 'redelivered-late', services } }]
}

/** A retry repeats only the work that the fault interrupted. Repeats that begin with it and continue need two workers. */
function explainRepeats(outage: Outage, scene: Scene | undefined, jobs: Writes): readonly Explanation[] {
  if (jobs.length === 0) return []
  const summary = `${formatCount(jobs.length, 'repeated job')} ${were(jobs)} accepted ${describeTimes(outage, jobs)}`
  if (scene === undefined) return [{ summary }]
  const { workers, backMs, map, fault } = scene
  const { effects, record } = outage.context
  const foundMs = new Map(effects?.waits.map((wait) => [wait.write.key, wait.foundMs]))
  const earlier = jobs.filter(({ key, doneMs }) => (foundMs.get(key) ?? doneMs + runningMs) < outage.t0Ms)
  const later = jobs.filter(({ sentMs }) => sentMs > backMs + runningMs)
  if (later.length === 0) {
    const inference =
      fault.commitsInDoubt && earlier.length === 0
        ? 'a retry after the reply to a commit was lost'
        : 'that the fault caused a retry or a second delivery'
    const services = workers.length > 0 ? workers : scene.handlers
    return [{ summary: `${summary}, which suggests ${inference}`, blame: { symptom: 'repeated', services } }]
  }
  const programOf = (name: string) =>
    record.evidence.services!.services.find((service) => service.name === name)?.copyOf ?? map.peersOf(name)[0]
  const groups = Map.groupBy(workers.length > 0 ? workers : scene.handlers, programOf)
  const [services, ...others] = [...groups.values()].filter(({ length }) => length > 1)
  if (later.length < minLastingRepeats || earlier.length > 0 || services === undefined || others.length > 0)
    return [{ summary }, ...coincidingErrors(outage, scene, jobs)]
  const line = outage.lines.findLast(
    ({ service, isRoutine, text }) => services.includes(service) && !isRoutine && leadershipWords.test(text),
  )
  const explanation: Explanation = {
    summary: `${summary}. The repeats began with the fault and outlasted it, which suggests that ${listOf(services)} now do the same work as two leaders`,
    blame: { symptom: 'two-leaders', services },
  }
  return [line === undefined ? explanation : { ...explanation, evidence: evidenceOf(line) }]
}

export function jobCauses(outage: Outage): Diagnosis['causes'] {
  const { effects, record } = outage.context
  if (effects === undefined) return []
  const scene = sceneOf(outage)
  const keys = new Set(effects.repeated)
  const repeated = record.operations
    .filter(({ kind, key }) => kind === 'write' && keys.has(key))
    .map((write) => toClientOperation(write, record.originNs))
    .filter((write) => isOwn(outage, write))
    .toSorted((left, right) => left.doneMs - right.doneMs)
  const missing = effects.waits.flatMap(({ write, isMissing }) => (isMissing && isOwn(outage, write) ? write : []))
  const inCrash = jobsLostInCrash(outage, scene, missing)
  return [
    ...inCrash.causes.map((cause) => ({ topic: 'jobs' as const, ...cause })),
    ...asCauses('jobs', [
      ...explainMissing(outage, scene, effects, inCrash.writes),
      ...explainRepeats(outage, scene, repeated),
      ...explainLate(outage, scene, effects),
    ]),
  ]
}
