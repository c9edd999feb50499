// States the results of one drill or case in plain words, each outage with one duration.
import { formatLossWindow, formatLostProbes } from '#judge/measure/format.ts'
import { countsTowardsRto } from '#judge/measure/incidents/causes.ts'
import { noLoss } from '#judge/rules/objectives/loss.ts'
import { isOfOptionalStores } from '#schema/faults/database-failover.ts'
import { dataSetJournals, type Journal } from '#schema/journal/journal.ts'
import { type RuleResult, type RuleStatus, withholdsPass } from '#schema/journal/rules.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { formatMetric, notApplicable, storeLosses } from '../format/format-metrics.ts'
import { conflictCaveat } from './consistency.ts'
import { describeRequest } from './incidents.ts'
import { checksOf, objectivesOf } from './rules.ts'

export interface Statement {
  /** The rule's ID. */
  readonly id: string
  readonly status: RuleStatus
  readonly text: string
  /** Such as `(limit 8s)`. */
  readonly limit?: string | undefined
}

/** These rules fail whenever an outage does not end, and would only repeat it with other numbers. */
const endlessOutageRules = new Set([
  'outage-ended',
  'service-recovery',
  'error-rate',
  'latency-after-recovery',
  'stable-at-end',
])

/** An app's recovery counts from the database's return, and replaces the RTO. */
export function isAppDrill(journal: Journal): boolean {
  const ids = new Set(objectivesOf(journal).map(({ id }) => id))
  return ids.has('app-recovery') && !ids.has('rto')
}

/** Describes each data set, or all at once if they agree; null if any has no description. */
function byDataSet(journal: Journal, describe: (own: Journal) => string | null): string | null {
  const parts = dataSetJournals(journal).map((own) => ({ name: own.dataSet, text: describe(own) }))
  if (parts.some(({ text }) => text === null)) return null
  if (parts.every(({ text }) => text === parts[0]!.text)) return parts[0]!.text
  return parts.map(({ name, text }) => `${name}: ${text}`).join('; ')
}

export function describeDowntime(journal: Journal): string {
  const { restoredMs, restoredRange, ongoingOutageMs } = journal.rto
  if (ongoingOutageMs !== null) return `still down after ${formatMs(ongoingOutageMs)}`
  if (restoredRange?.highMs === null) return `down for at least ${formatMs(restoredRange.lowMs)}`
  const format = (ms: number): string => (restoredMs === 0 ? 'no outage' : `down for ${formatMs(ms)}`)
  const metric = formatMetric(journal, 'rto.restoredMs', restoredMs, format)
  if (metric === notApplicable) return 'no outage'
  return metric.why === null ? metric.text : `${metric.text}: ${metric.why}`
}

function describeOutage(journal: Journal): string {
  const counted = journal.incidents.filter(({ cause }) => countsTowardsRto(cause))
  const worst = counted.find(({ id }) => id === journal.rto.incident)
  const isOneOfSeveral = worst !== undefined && counted.length > 1 && worst.restoredMs !== 0
  const scope = isOneOfSeveral ? ` (${worst.id}, worst of ${counted.length})` : ''
  const held = worst?.heldMs && `of which the ${formatMs(worst.heldMs)} before the heal do not count`
  return [describeDowntime(journal) + scope, held, describeRequest(worst)].filter(Boolean).join(', ')
}

function describeLoss(journal: Journal): string {
  const losses = storeLosses(journal)
  const parts = losses.flatMap((loss) => {
    const store = losses.length > 1 ? `${loss.label}: ` : ''
    const { text, why } = formatMetric(journal, `rpo.${loss.name}.lostCount`, loss.lostCount)
    if (loss.lostCount === null) return `${store}lost writes ${text}: ${why}`
    if (loss.lostCount === 0)
      return loss.windowRange?.highMs === null ? `${store}writes from before the load were lost` : []
    const window = loss.windowMs === null ? '' : `, spanning ${formatLossWindow(loss)}`
    return `${store}${formatCount(loss.lostCount, 'acknowledged write')} lost${window}${formatLostProbes(loss)}`
  })
  const isUnverified = losses.some(({ name }) => journal.unverified?.[`rpo.${name}.lostCount`])
  const isAccepted = journal.rules.some(({ id, status }) => id === 'accepted-loss' && status === 'warning')
  const intact = isAccepted ? 'no write lost except those accepted' : noLoss
  return `${parts.join('; ') || intact}${isUnverified ? ' (unverified)' : ''}${conflictCaveat(journal)}`
}

function limitOf(
  { objectiveSources, containerExits, faults }: Journal,
  { id, target, status }: RuleResult,
): string | undefined {
  if (target === noLoss) return '(limit: no loss)'
  if (id === 'app-recovery' && isOfOptionalStores({ faults })) return undefined
  // A crash fails however short the outage is.
  if (id === 'app-recovery' && status === 'fail' && containerExits !== undefined) return undefined
  const stated = objectiveSources.find((source) => source.name === id && source.status === 'applied')
  if (stated !== undefined) return `(limit ${stated.limit})`
  // The default limit of a region's return matters only when it is missed.
  return target === undefined || (id === 'region-return' && status === 'pass') ? undefined : `(objective: ${target})`
}

/** The reason of an undecided rule has the range or the excuse that explains why. */
function describeResult(journal: Journal, { id, status, reason }: RuleResult): string {
  if (status === 'not-applicable') return `not applicable: ${reason}`
  if (id === 'region-return' && status === 'pass') return `served again ${reason}`
  const isDecided = status !== 'unknown'
  const hasRto = ({ rto }: Journal): boolean => (rto.restoredMs ?? rto.ongoingOutageMs) !== null
  if (id === 'rto' && isDecided)
    return byDataSet(journal, (own) => (hasRto(own) ? describeOutage(own) : null)) ?? reason
  return id === 'rpo' && !journal.stack.isAvailabilityOnly ? byDataSet(journal, describeLoss)! : reason
}

/** The RTO and the RPO are results even without a limit. */
function withoutLimit(journal: Journal): readonly Statement[] {
  const ids = new Set(objectivesOf(journal).map(({ id }) => id))
  const own = dataSetJournals(journal)
  const statements: Statement[] = []
  if (!ids.has('rto') && !isAppDrill(journal)) {
    const isClear = own.every(({ rto }) => rto.incident === null || typeof rto.restoredRange?.highMs === 'number')
    const text = byDataSet(journal, describeOutage)!
    statements.push({ id: 'rto', status: isClear ? 'pass' : 'warning', text, limit: '(no limit)' })
  }
  if (!ids.has('rpo') && !journal.stack.isAvailabilityOnly) {
    const counts = own.flatMap((part) => storeLosses(part).map(({ lostCount }) => lostCount))
    const status = counts.every((count) => count === 0) ? 'pass' : 'warning'
    const limit = counts.some(Boolean) && !isAppDrill(journal) ? '(to forbid that, set rpo: 0s)' : undefined
    statements.push({ id: 'rpo', status, text: byDataSet(journal, describeLoss)!, limit })
  }
  // A drill that broke off has not earned a tick for something that it never judged.
  return statements.filter(({ status }) => status !== 'pass' || journal.interruption === null)
}

/** The rules that kept the drill from passing, failures first, without those that follow from another. */
export function rootProblemsOf(journal: Journal): readonly RuleResult[] {
  const problems = [...objectivesOf(journal), ...checksOf(journal)].filter(withholdsPass)
  const recovery = problems.find(({ id }) => id === 'rto' || id === 'app-recovery')
  // Writes that may still be queued leave the recovery unverified.
  const hasBacklog =
    journal.stack.effect?.isRead && problems.some(({ id, status }) => id === 'effect' && status === 'fail')
  const isRepeated = ({ id, status }: RuleResult): boolean => {
    // A backlog with missing jobs never drains.
    if (id === 'drain-time' && problems.some((problem) => problem.id === 'effect' && problem.status === 'fail'))
      return true
    if (id === 'drill-complete') return journal.interruption !== null
    if (hasBacklog && id === recovery?.id && status === 'unknown' && journal.unverified?.['rto.restoredMs']) return true
    if (recovery === undefined || (status === 'fail' && recovery.status !== 'fail')) return false
    // The drill ended before the connections had had their time.
    if (id === 'pool-recovery') return status === 'unknown' && recovery.status === 'fail'
    return journal.rto.ongoingOutageMs !== null && endlessOutageRules.has(id)
  }
  const roots = problems.filter((problem) => !isRepeated(problem))
  return [...roots.filter(({ status }) => status === 'fail'), ...roots.filter(({ status }) => status !== 'fail')]
}

export function statementsOf(journal: Journal): Record<'problems' | 'others', readonly Statement[]> {
  const state = (result: RuleResult): Statement => ({
    id: result.id,
    status: result.status,
    text: describeResult(journal, result),
    limit: limitOf(journal, result),
  })
  const order = ['app-recovery', 'rto', 'rpo']
  const rankOf = ({ id }: Statement): number => (order.includes(id) ? order.indexOf(id) : order.length)
  const met = objectivesOf(journal).filter((result) => !withholdsPass(result))
  return {
    problems: rootProblemsOf(journal).map(state),
    others: [...met.map(state), ...withoutLimit(journal)].toSorted((left, right) => rankOf(left) - rankOf(right)),
  }
}
