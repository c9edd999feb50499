// Distinguishes the causes of repeated jobs. A retry repeats only the jobs that the fault interrupted, whereas two
// active leaders repeat other jobs too.
import type { ClientOperation } from '#judge/measure/history/operations.ts'
import { formatCount, formatList } from '#schema/values.ts'
import { coincidingErrors, describeAcceptance, type Explanation, runningMs, type Writes } from './damage.ts'
import { evidenceOf } from './logs.ts'
import type { Outage } from './outage.ts'
import type { ServiceRoles } from './service-roles.ts'

/**
 * Two leaders are suspected only if this many jobs were repeated that the fault did not interrupt. Fewer may be late
 * retries.
 */
const minLastingRepeats = 3
const leadershipMessage = /leader|elected|\block\b|\blease\b/i

/** The candidates that are replicas of the same program; undefined unless exactly one program has several replicas. */
function findCopies(
  { context }: Outage,
  { map }: ServiceRoles,
  candidates: readonly string[],
): readonly string[] | undefined {
  const { services } = context.record.evidence.services!
  const originalOf = (copy: string): string => services.find(({ name }) => name === copy)?.copyOf ?? copy
  const groups = Map.groupBy(candidates, (name) => map.peersOf(originalOf(name))[0])
  const replicated = [...groups.values()].filter(({ length }) => length > 1)
  return replicated.length === 1 ? replicated[0] : undefined
}

/** @param jobs in chronological order */
export function explainRepeats(outage: Outage, roles: ServiceRoles | undefined, jobs: Writes): readonly Explanation[] {
  if (jobs.length === 0) return []
  const summary = describeAcceptance(outage, formatCount(jobs.length, 'repeated job'), jobs)
  if (roles === undefined) return [{ summary, isSymptom: true }]
  const { workers, handlers, down, backMs, fault } = roles
  const suspects = workers.length > 0 ? workers : handlers
  const foundMs = new Map(outage.context.effects?.waits.map((wait) => [wait.write.key, wait.foundMs]))
  const finishedMs = ({ key, doneMs }: ClientOperation): number => foundMs.get(key) ?? doneMs + runningMs
  const hasEarlier = jobs.some((job) => finishedMs(job) < outage.t0Ms)
  const uninterrupted = jobs.filter(
    (job) => job.sentMs > backMs + runningMs || (job.sentMs > down.fromMs + runningMs && finishedMs(job) < down.toMs),
  )
  if (uninterrupted.length === 0) {
    const isLostReply = Boolean(fault.commitsInDoubt) && !hasEarlier
    const inference = isLostReply ? 'a retry after the reply to a commit was lost' : 'a retry or a second delivery'
    return [{ summary: `${summary}, which suggests ${inference}`, blame: { symptom: 'repeated', services: suspects } }]
  }
  const services = findCopies(outage, roles, suspects)
  if (uninterrupted.length < minLastingRepeats || hasEarlier || services === undefined)
    return [{ summary, isSymptom: true }, ...coincidingErrors(outage, roles, jobs)]
  const explanation: Explanation = {
    summary: `${summary}. The repeats began with the fault and include jobs that it did not interrupt, which suggests that ${formatList(services)} worked as two leaders`,
    blame: { symptom: 'two-leaders', services },
  }
  const line = outage.lines.findLast(
    ({ service, isRoutine, text }) => services.includes(service) && !isRoutine && leadershipMessage.test(text),
  )
  return [line === undefined ? explanation : { ...explanation, evidence: evidenceOf(line) }]
}
