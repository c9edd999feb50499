// Findings: facts that do not affect the verdict, but that a reader needs in order to interpret it.
import { type Finding, findingKinds, type ObjectiveResult } from '#protocol/journal.ts'
import { sendsProbes } from '#harness/runbook/load-sample.ts'
import { methodLeaves } from '#protocol/runbook-steps.ts'
import type { History } from '../history/history.ts'
import { compareSurvivorReads } from '../metrics/loss.ts'
import { describeRivalPrimaries } from '../metrics/roles.ts'
import { wasSaturated } from '../uncertainty/machine.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'
import { countsTowardsRto, formatTiming } from './evaluate-objective.ts'
import { areasAbove, errorRateOf, formatErrorRate } from '../metrics/error-rate.ts'
import { failoverOf, restoreSteps } from '../incidents/causes.ts'
import { describeOutages } from './watch.ts'

const reusedWorld = 'An earlier drill changed this world, which may have affected the verdict. Repeat with --recreate.'

function toleratedLosses({ stores, context }: DrillMetrics, objectives: readonly ObjectiveResult[]): readonly string[] {
  const messages: string[] = []
  const counts = Object.entries(stores).map(([name, loss]) => ({ name, count: loss.lostCount ?? loss.atLeast }))
  const lost = counts.filter(({ count }) => count > 0).map(({ name, count }) => `${name} ${count}`)
  const isForbidden = objectives.some(
    ({ name, status }) => ['rpo', 'app-recovery'].includes(name) && status === 'missed',
  )
  if (lost.length > 0 && !isForbidden)
    messages.push(`Acknowledged writes were lost (${lost.join(', ')}). To forbid that, set the objective rpo: 0s.`)
  if (Object.values(stores).some(({ windowRange }) => windowRange?.highMs === null))
    messages.push('The RPO is only a lower bound: the loss reaches back to the first write, or lasts until the last.')
  const conflicts = (context.consistency?.lostUpdates.count ?? 0) - (counts[0]?.count ?? 0)
  if (conflicts > 0 && !objectives.some(({ name, status }) => name === 'lost-updates' && status === 'missed'))
    messages.push(`Acknowledged updates were lost in conflicts (${conflicts}), which the RPO does not include.`)
  return messages
}

function changesByHeal({ context }: DrillMetrics): readonly string[] {
  return compareSurvivorReads(context).flatMap(({ faults, checked, missing, missingAtEnd }) => {
    if (checked === 0 || missing === missingAtEnd) return []
    const after = missingAtEnd === null ? 'the final read failed' : `after it, ${missingAtEnd} of those were missing`
    return `Before the heal of ${faults.join(', ')}, the survivors lacked ${missing} of ${checked} checked writes; ${after}.`
  })
}

/** Waits, heals, restarts and the failback only follow up on other steps, so skipping them leaves no scenario untested. */
function skippedSteps({ record }: History): readonly string[] {
  const failbacks = methodLeaves(record.runbook).flatMap(({ at, step }) => (step.action?.kind === 'failback' ? at : []))
  return record.steps
    .filter(
      ({ at, kind }) =>
        at.startsWith('method') && !failbacks.includes(at) && !['wait-for', 'hold', 'heal', 'restart'].includes(kind),
    )
    .flatMap(({ title, skipped }) => (skipped === undefined ? [] : `The step "${title}" was skipped.`))
}

function emulatedFailover({ record, stack }: History): readonly string[] {
  if (record.faults.every(({ kind }) => kind !== 'database-failover')) return []
  const messages = ["The database's own failover was emulated, so its real duration and data loss were not tested."]
  if (stack.isAvailabilityOnly)
    messages.unshift('Writes were not tested, and may not have recovered: the workload has only a check.')
  return messages
}

function keptNames({ record }: History): readonly string[] {
  if (!record.faults.some((fault) => fault.keptNames)) return []
  return ['Dead services kept their DNS names, unlike under Compose. Give the fault remove-names: true to test that.']
}

function untriedStandbys({ record: { faults, runbook, targetChoice }, stack }: History): readonly string[] {
  if (targetChoice !== undefined) return []
  const targets = faults.flatMap(({ requestedTarget, target }) =>
    requestedTarget?.endsWith('a standby') ? target : [],
  )
  if (new Set(targets).size !== 1 || !stack.hasPrimary || runbook.topology.regions.length < 3) return []
  return [`Only one standby was tried (${targets[0]}). Others may behave differently; use --vary target=each.`]
}

function availabilityFindings({ context, incidents, staleReads }: DrillMetrics): readonly string[] {
  const { anomalies } = context.record.runbook.objectives
  const messages: string[] = []
  for (const { cause, cutOff, restored } of incidents)
    if (
      cutOff.restored !== null &&
      restored.ms !== null &&
      !cause.hasNoEffect &&
      countsTowardsRto(cause.kind) &&
      !failoverOf(context.record, cause)
    )
      messages.push(
        `The RTO of ${cause.id} is a lower bound: ${cutOff.restored}.`,
        'Make the fault last longer, or give it wait-out: true if no failover is expected.',
      )
  for (const { cause, restored } of incidents)
    if (cause.kind === 'heal') messages.push(`The ${cause.title}: ${formatTiming(restored)}.`)
  for (const [standby, count] of Object.entries(context.record.finalReads.behind ?? {}))
    messages.push(
      `The standby ${standby} lacks ${count} writes and was not catching up. Check which primary it follows.`,
    )
  if (staleReads > 0 && anomalies?.['stale-reads'] === undefined)
    messages.push(`Stale reads were served (${staleReads}). To limit them, set the objective anomalies.stale-reads.`)
  return messages
}

/** The run-queue delay of a user's processes is not measured, so utilization is the only sign that they lacked a CPU. */
function saturatedOutages({ context, incidents }: DrillMetrics): readonly string[] {
  const ids = incidents
    .filter(({ cause, restored }) =>
      wasSaturated(context.record, { fromMs: cause.t0Ms, toMs: cause.t0Ms + restored.lowMs }),
    )
    .map(({ cause }) => cause.id)
  if (ids.length === 0) return []
  return [`The machine's CPUs were saturated during ${ids.join(', ')}, which can cause or prolong an outage.`]
}

function smallSamples({ context: { record, thresholds, causes, restarts }, sample }: DrillMetrics): readonly string[] {
  const messages: string[] = []
  const rate = errorRateOf(sample)
  const limit = 1 - thresholds.successRate
  const remedy = record.runbook.isWatch ? 'watch for longer after the recovery' : 'raise load.sample'
  // A restart ends the sample, whatever its size.
  if (rate !== null && restarts.length === 0 && rate.low < limit && limit < rate.high)
    messages.push(`The error rate's interval includes its limit. To narrow it, ${remedy}.`)
  for (const own of areasAbove(sample, limit))
    if (own.rate.low <= limit)
      messages.push(`In ${own.area}, ${formatErrorRate(own.rate)}, which may exceed the limit.`)
  if (record.runbook.objectives.rpo === 0 && causes.length > 0 && !sendsProbes(record.runbook))
    messages.push('No probe writes were sent, so a short replication lag may have lost nothing by chance.')
  if (restoreSteps(record).length > 0)
    messages.push("The RPO depends on the backup's age at this fault. At worst, that is a whole backup interval.")
  return messages
}

export function findingsOf(metrics: DrillMetrics, objectives: readonly ObjectiveResult[]): Finding[] {
  const { context } = metrics
  const messages: Record<Finding['kind'], readonly string[]> = {
    'lost-writes': [...toleratedLosses(metrics, objectives), ...changesByHeal(metrics)],
    'two-primaries': describeRivalPrimaries(context),
    availability: [...availabilityFindings(metrics), ...describeOutages(context), ...saturatedOutages(metrics)],
    'small-sample': smallSamples(metrics),
    'reused-world': context.record.hadLeftoverState === true ? [reusedWorld] : [],
    'not-covered': [
      ...emulatedFailover(context),
      ...skippedSteps(context),
      ...(context.stack.notCovered ?? []),
      ...untriedStandbys(context),
      ...keptNames(context),
    ],
  }
  return findingKinds.flatMap((kind) => [...new Set(messages[kind])].map((message) => ({ kind, message })))
}
