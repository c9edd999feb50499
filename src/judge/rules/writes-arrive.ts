// The rule that every write arrives at each of its places, and that a failed one can be completed.
import type { RetriedWrite } from '#schema/load/read-paths.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatCount, formatList, formatMs, itOrThem } from '#schema/values.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { tooManyRequests } from '#schema/load/operation.ts'
import { isAcked } from '../measure/history/operations.ts'
import type { Drill } from '../measure/measure.ts'
import { latest, missingAt, nameOfPlace, type Wait, writesIn } from '../measure/workloads/account.ts'
import type { PartialWrites } from '../measure/workloads/table-rows.ts'
import { isUpdate, type PathResult } from '../measure/workloads/read-paths.ts'
import { whyNotCollected } from './evidence.ts'
import { delaysOf, findKilledWorkers, judgeJobs } from './jobs.ts'
import { fail, finding, type Outcome, pass, type Rule, timedOut, unknown } from './rule.ts'
import { followsFailedRecovery } from './presentation.ts'

const maxGroups = 3

function describePartial({ writes, presentIn, absentFrom, incompleteIn }: PartialWrites, isLate: boolean): string {
  const [is, lacks] = writes.length === 1 ? ['is', 'lacks'] : ['are', 'lack']
  const subject = formatCount(writes.length, 'acknowledged write')
  if (absentFrom.length === 0)
    return `${subject} ${isLate ? 'still ' : ''}${lacks} some rows in ${formatList(incompleteIn)}`
  const places = [...presentIn, ...incompleteIn]
  const found = places.length === 0 ? 'found by the read' : `in ${formatList(places)}`
  const absent = formatList(absentFrom, 'disjunction')
  return isLate
    ? `${subject} ${is} late: ${found} but not yet in ${absent}`
    : `${subject} ${is} ${found} but not in ${absent}`
}

/** Rows that are missing for every write since some moment are late, because a worker may only have stopped. */
function judgeTables({ context: { tables } }: Drill): readonly Outcome[] {
  if (tables === undefined) return []
  const { verified, partial, problem } = tables
  if (partial.length === 0) return problem === undefined ? [] : [unknown(problem)]
  const lost = new Set(verified.flatMap((table) => table.lost))
  const isLate = ({ writes }: (typeof partial)[number]): boolean => !writes.some((write) => lost.has(write))
  const texts = partial.slice(0, maxGroups).map((group) => describePartial(group, isLate(group)))
  const more = partial.slice(maxGroups).flatMap(({ writes }) => writes).length
  const reason = [...texts, ...(more === 0 ? [] : [`${more} more lack other rows`])].join('; ')
  if (problem !== undefined) return [unknown(`${reason}, but ${problem}`)]
  return [{ ...fail(reason), impacts: [lost.size > 0 ? 'missing-data' : 'degraded'] }]
}

/** Such as `5 of 31 updates`. */
function countOf(some: readonly Wait[], all: readonly Wait[], noun: string): string {
  return `${some.length.toLocaleString('en-US')} of ${formatCount(all.length, noun)}`
}

function describeMissing({ context: { record } }: Drill, path: PathResult): string {
  const { waits, lost } = path
  const name = nameOfPlace(path)
  const missing = missingAt(path).filter(({ write }) => !lost.includes(write))
  const { updates = [], writes = [] } = Object.groupBy(missing, ({ write }) => (isUpdate(write) ? 'updates' : 'writes'))
  const all = Object.groupBy(waits, ({ write }) => (isUpdate(write) ? 'updates' : 'writes'))
  const clauses: string[] = []
  if (updates.length > 0) {
    const stored = record.evidence.paths!.storedUpdates === undefined ? '' : ', although the database has the new one'
    clauses.push(`still shows the old value after ${countOf(updates, all.updates!, 'update')}${stored}`)
  }
  if (writes.length > 0) clauses.push(`does not show ${countOf(writes, all.writes!, 'write')} that the database has`)
  const sentences = lost.length === 0 ? [] : [`${name} keeps failing for ${formatCount(lost.length, 'write')}`]
  if (missing.length === 0) return `${sentences[0]}, while it serves others`
  const ageMs = latest(missing.map(({ write, absentMs }) => absentMs - write.doneMs))
  return [`${name} ${clauses.join(', and ')} (stale reads for at least ${formatMs(ageMs)})`, ...sentences].join('; ')
}

/** The writes at the end of the load show that only a part of the app is broken. Other rules judge an outage. */
const isServing = ({ context }: Drill): boolean =>
  context.operations
    .filter(({ kind }) => kind === 'write')
    .slice(-1)
    .some(isAcked)

function judgePath(drill: Drill, path: PathResult): readonly Outcome[] {
  const { waits, late, doubt, failure, limitMs } = path
  const name = nameOfPlace(path)
  if (failure !== undefined) {
    const reason = `${name} no longer works: ${quoteOutput(failure.error)}`
    const toMs = sinceMs(drill.context.record.originNs, failure.atNs)
    const misses = failure.status === null ? [timedOut({ fromMs: toMs - limitMs, toMs })] : []
    return [isServing(drill) && failure.status !== tooManyRequests ? fail(reason, misses) : unknown(reason)]
  }
  if (doubt !== null) return [unknown(`not every write was looked up on ${name}, because ${doubt}`)]
  if (missingAt(path).length > 0) return [{ ...fail(describeMissing(drill, path)), impacts: ['missing-data'] }]
  const [worst] = late
  if (worst !== undefined) {
    const excess = formatMs(worst.absentMs - worst.dueMs)
    const reason = `${name} showed ${countOf(late, waits, 'write')} late (stale reads), the worst at least ${excess} after the limit of ${formatMs(limitMs)}`
    return [{ ...fail(reason, delaysOf(late)), impacts: ['degraded'] }]
  }
  const updates = writesIn(waits).filter(isUpdate)
  const lagMs = latest(waits.map(({ write, absentMs }) => absentMs - write.doneMs))
  const lag = lagMs > 0 ? `, after up to ${formatMs(lagMs)}` : ''
  const { length: lostCount } = path.unreplicated
  const apart = lostCount === 0 ? '' : `, but not the ${formatCount(lostCount, 'write')} that it lost in the fault`
  if (updates.length === 0 && path.name === 'read') return []
  const shown = updates.length > 0 ? formatCount(updates.length, 'update') : formatCount(waits.length, 'write')
  return [pass(`${name} showed ${lostCount === 0 ? 'all ' : ''}${shown}${lag}${apart}`)]
}

/** The drill ends with the update of a new item if the last update had failed. */
function judgeLastUpdate(drill: Drill): readonly Outcome[] {
  const last = drill.context.record.evidence.paths?.updates.at(-1)
  if (last === undefined || last.outcome === 'ok' || !isServing(drill)) return []
  return [fail(`updates no longer work, although new items can be created: ${describeReply(last)}`)]
}

function describeReply({ outcome, status, error }: Pick<RetriedWrite, 'outcome' | 'status' | 'error'>): string {
  if (outcome === 'ok' || error === undefined || error === `status ${status}`) return `status ${status}`
  return status === null ? quoteOutput(error) : `status ${status}, ${quoteOutput(error)}`
}

function describeRetried(retries: readonly RetriedWrite[], side: 'lacked' | 'lacks'): string {
  const places = formatList([...new Set(retries.flatMap((retry) => retry[side]))], 'disjunction')
  return `${formatCount(retries.length, 'failed write')} left rows behind, but did not reach ${places}`
}

/**
 * A write of several changes may have ended between two of them. Its retry begins with the first, which an app may rightly
 * refuse to repeat, whereas a user would continue with the next.
 */
function mayBeInterrupted({ isSplit, outcome, status, lacks }: RetriedWrite): boolean {
  const isRefused = outcome !== 'ok' && status !== null && status < 500 && status !== tooManyRequests
  return isSplit === true && isRefused && lacks.length > 0
}

function judgeRetries({ context: { record } }: Drill): readonly Outcome[] {
  const incomplete =
    record.finalReads.retries?.filter((retry) => retry.lacks.length > 0 && !mayBeInterrupted(retry)) ?? []
  const answered = incomplete.find(({ status }) => status !== null && status !== tooManyRequests)
  const example = answered ?? incomplete[0]
  if (example === undefined) return []
  const reason = `${describeRetried(incomplete, 'lacks')}, and a retry did not complete ${itOrThem(incomplete.length)} (${describeReply(example)})`
  return [answered === undefined ? unknown(reason) : { ...fail(reason), impacts: ['missing-data'] }]
}

function judgePlaces(drill: Drill): readonly Outcome[] {
  const { paths = [] } = drill.context
  return [
    ...judgeJobs(drill),
    ...judgeTables(drill),
    ...paths.flatMap((path) => judgePath(drill, path)),
    ...judgeLastUpdate(drill),
    ...judgeRetries(drill),
  ]
}

/** Whether the workload has more than its rows, so that a summary should state the result even if the rule passes. */
function hasFurtherPlaces({ context: { stack, record } }: Drill): boolean {
  const { paths = [], updates = [] } = record.evidence.paths ?? {}
  return stack.effect !== undefined || updates.length > 0 || paths.some(({ name }) => name !== 'read')
}

export const writesArrive: Rule = {
  id: 'writes-arrive',
  kind: 'objective',
  summary:
    'Each acknowledged write and update arrives in time at every place that normally has it: its tables, its `effect` and its read paths. No effect is repeated. A failed write is absent, or complete after one retry.',
  remedy:
    'Store the rows of a write in one transaction, with its job and its invalidations in an outbox. If a table may lack rows, list it under `accept.tables`. If a read may lag, give it `within`.',
  excusedBy: ['outside-fault', 'stall', 'cpu'],
  verifies: 'data',
  presentation: {
    subject: 'arrival',
    isSelfExplanatory: true,
    isHeadline: true,
    omitsLimit: true,
    topics: ['jobs', 'corruption'],
    isConsequence: (result, problems) =>
      problems.journal.stack.effect === undefined && followsFailedRecovery(result, problems),
  },
  target: (drill) => (hasFurtherPlaces(drill) ? 'in time at every place' : undefined),
  notApplicable(drill) {
    const { stack, record, tables, paths = [] } = drill.context
    if (stack.effect !== undefined) return whyNotCollected(record, record.evidence.effects)
    const hasTables = tables !== undefined && (tables.verified.length > 0 || tables.problem !== undefined)
    const hasPlaces = hasTables || paths.length > 0 || findKilledWorkers(drill).length > 0
    return hasPlaces ? null : 'the workload has no effect, update or further read, and no table keeps every key'
  },
  judge(drill) {
    const outcomes = judgePlaces(drill)
    const names = drill.context.tables?.verified.map(({ name }) => name) ?? []
    return outcomes.length > 0 ? outcomes : pass(`no write is missing from ${formatList(names) || 'read'}`)
  },
}

export const partialFailedWrites: Rule = finding({
  id: 'partial-failed-writes',
  summary: 'A write that was not acknowledged is at all places or at none, even before its retry.',
  remedy: 'Store the rows of a write in one transaction, with its job in an outbox.',
  presentation: { isShownOnce: true },
  notApplicable: ({ context }) => (context.tables?.verified.length ? null : 'no table keeps every key'),
  find({ context: { record } }) {
    const { retries = [] } = record.finalReads
    const interrupted = retries.filter(mayBeInterrupted)
    if (interrupted.length > 0)
      return `${describeRetried(interrupted, 'lacks')}. The write has several requests, so the fault may have come between two of them. The app refused to start over (${describeReply(interrupted[0]!)}).`
    const completed = retries.filter(({ lacks }) => lacks.length === 0)
    if (completed.length === 0) return null
    return `${describeRetried(completed, 'lacked')}. A retry completed ${itOrThem(completed.length)}, but not every user retries.`
  },
})
