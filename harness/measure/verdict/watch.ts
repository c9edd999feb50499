// The checks and findings of a measurement from the user's machine, which neither controls the system nor its own network.
import type { Check } from '#protocol/journal.ts'
import { sinceMs } from '#protocol/nanoseconds.ts'
import { formatMs } from '#protocol/values.ts'
import type { Cause } from '../incidents/causes.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import { minOutageMs } from '../incidents/effects.ts'
import { stableRecoveryMs } from '../incidents/service.ts'

/** A shorter pause of the load client only widens the bounds of a time. */
const maxPauseMs = 1000

function findMissingOutage({ record, causes, operations }: MeasurementContext): string | null {
  if (causes.length === 0) return 'clients noticed no outage and no change of server'
  if (causes[0]?.t0Ms === operations[0]?.intendedMs) return 'the first outage began before the load'
  const nodesOf = (all: typeof operations) =>
    new Set(all.flatMap(({ outcome, node }) => (outcome === 'ok' && node ? node : [])))
  const servers = nodesOf(operations)
  // The first operation may have waited for a connection, so a refused one counts at any time of an outage.
  const refusalsMs = record.operations.flatMap(({ reason, intendedNs }) =>
    reason?.includes('ECONNREFUSED') ? sinceMs(record.originNs, intendedNs) : [],
  )
  const hasRefusal = ({ t0Ms, endMs }: Cause): boolean => refusalsMs.some((atMs) => t0Ms <= atMs && atMs <= endMs)
  if (nodesOf(operations.filter(({ kind }) => kind === 'write')).size > 1) return null
  // Reads can move to another replica for no reason.
  if (servers.size > 1 && causes.some(hasRefusal)) return null
  const long = causes.filter(({ t0Ms, endMs }) => endMs - t0Ms >= minOutageMs)
  if (long.length === 0) return 'clients noticed neither a second of errors nor a new primary'
  // A server that restarts, or whose successor takes its identity, breaks its connections. One that stalls does not.
  const starts = new Set(long.map(({ t0Ms }) => t0Ms))
  const isBroken = operations.some(
    ({ intendedMs, doneMs, outcome }) =>
      starts.has(intendedMs) && outcome !== 'ok' && doneMs - intendedMs < minOutageMs,
  )
  if (isBroken || long.some(hasRefusal) || servers.size === 0) return null
  return 'a server stalled, but no connection broke and no other primary answered, which shows no failover'
}

export function checkOutageObserved(context: MeasurementContext): readonly Check[] {
  const problem = context.record.runbook.isWatch ? findMissingOutage(context) : null
  if (problem === null) return []
  const reason = `${problem}, so the recovery cannot be judged; fail over while the watch runs`
  return [{ name: 'outage observed', kind: 'validity', status: 'unknown', reason }]
}

/** A watch cannot tell two failovers from one that relapsed. */
export function checkStableRecovery({ record: { runbook }, causes }: MeasurementContext): readonly Check[] {
  if (!runbook.isWatch) return []
  let fromMs = 0
  for (const [index, { t0Ms, endMs }] of causes.entries()) {
    if (t0Ms - (causes[index - 1]?.endMs ?? -Infinity) >= stableRecoveryMs) fromMs = t0Ms
    else if (endMs - fromMs > (runbook.objectives.rto ?? Infinity)) {
      const reason = `a series of outages lasted at least ${formatMs(endMs - fromMs)}, which misses the RTO if one failover caused it; leave 30 s between failovers`
      return [{ name: 'stable recovery', kind: 'validity', status: 'unknown', reason }]
    }
  }
  return []
}

/** The exit code of a command, or a person's word, does not prove that anything happened. */
export function checkEffectsObserved({ record, causes }: MeasurementContext): readonly Check[] {
  const unproven = causes.filter(({ hasNoEffect }) => hasNoEffect).map(({ title }) => title)
  if (record.runbook.topology.external && causes.length === 0 && record.steps.some(({ kind }) => kind === 'manual'))
    unproven.push('a manual step')
  if (unproven.length === 0) return []
  const reason = `clients noticed no outage and no new server after ${unproven.join(', ')}; check that it acts on this system, and follow it with a wait-for step`
  return [{ name: 'effect observed', kind: 'validity', status: 'unknown', reason }]
}

/** An external system keeps running while this machine does not, so a whole outage can go unnoticed. */
export function checkObservedThroughout({ record, stalled, account, load }: MeasurementContext): readonly Check[] {
  if (!record.runbook.topology.external) return []
  const pauses = [...account.areas.values()].flatMap(({ holes }) => holes)
  const blind = [...stalled, ...pauses].find(({ fromMs, toMs }) => toMs - fromMs > maxPauseMs)
  if (blind === undefined) return []
  const period = `for ${formatMs(blind.toMs - blind.fromMs)}, from ${formatMs(blind.fromMs - load.fromMs)} into the load`
  const withheld = record.operations.find(
    ({ shed, probe, intendedNs }) => shed && !probe && sinceMs(record.originNs, intendedNs) === blind.fromMs,
  )
  const reason =
    withheld === undefined
      ? `this machine was asleep, stalled or offline ${period}`
      : `firedrill sent no writes ${period}: ${withheld.reason}`
  return [{ name: 'observed throughout', kind: 'validity', status: 'unknown', reason }]
}

export function describeOutages({ causes, acks }: MeasurementContext): readonly string[] {
  if (!causes.some(({ kind, requestedNs }) => kind === 'outage' || requestedNs)) return []
  const messages: string[] = []
  const [server, ...others] = new Set(acks.map(({ node }) => node))
  if (server && others.length === 0)
    messages.push(`Only ${server} acknowledged writes, so no change of the primary was observed.`)
  if (causes.some(({ t0Ms }, index) => t0Ms - (causes[index - 1]?.endMs ?? -Infinity) < stableRecoveryMs))
    messages.push('Some outages were less than 30 s apart. If one failover caused them, its RTO spans them all.')
  return messages
}
