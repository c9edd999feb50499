// The sentence that opens a report: what broke, and what that did to the clients and the data.
import type { FailoverMode } from '#schema/database-failover.ts'
import { parseFaultTarget } from '#schema/fault-target.ts'
import type { FaultRecord, Journal } from '#schema/journal.ts'
import { implicitRegion } from '#schema/layout.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatMs } from '#schema/values.ts'
import { storeLosses } from './format-metrics.ts'
import { faultLabel, truncate } from './format.ts'
import { objectivesOf } from './rules.ts'
import { type Statement, statementsOf } from './statements.ts'

const maxNamedEvents = 2
const maxResultLength = 150
/** The statements of the other objectives are bare numbers. */
const selfExplanatory = new Set(['app-recovery', 'rto', 'rpo', 'effect'])

const predicates: Readonly<Record<string, string>> = {
  'power-loss': 'lost power',
  'host-loss': 'was lost',
  'region-freeze': 'froze',
  partition: 'was cut off',
  'link-degrade': 'was degraded',
  'connection-refused': 'refused connections',
  'container-kill': 'went down',
  'container-pause': 'froze',
  'process-crash': 'lost a process',
  'cpu-starvation': 'ran short of CPU',
  'memory-limit': 'ran short of memory',
  'disk-full': 'ran out of disk space',
  'disk-loss': 'lost all disks',
  'rolling-restart': 'restarted',
  'database-failover': 'failed over',
}
const failoverManners: Readonly<Record<FailoverMode, string>> = {
  reset: 'and reset its connections',
  silent: 'without closing its connections',
  'read-only': 'and left its connections read-only',
  'new-address': 'to a new address',
}

/** A stack without regions has one that its user never named. */
export const withoutImplicitRegion = (text: string): string =>
  text.replaceAll(new RegExp(`\\.${implicitRegion}(?![\\w.:-])`, 'g'), '')

function subjectOf({ target, requestedTarget, mode }: FaultRecord): string {
  const parsed = parseFaultTarget(target)
  if (parsed.form === 'all-links') return 'every link'
  if (parsed.form === 'groups') return `the link between ${parsed.groups.join(' and ')}`
  if ('from' in parsed) return `the link from ${parsed.from.join(', ')} to ${parsed.to.join(', ')}`
  const isPrimary = mode === undefined && ['primary', 'region of primary'].includes(requestedTarget ?? '')
  return isPrimary ? `the primary ${target}` : target
}

/** Such as `the primary region a lost power`. */
export function faultClause(fault: FaultRecord): string {
  const predicate = predicates[fault.kind]
  return withoutImplicitRegion(predicate === undefined ? faultLabel(fault) : `${subjectOf(fault)} ${predicate}`)
}

function detailedClause(fault: FaultRecord): string {
  const { mode, firstNs, databaseBackNs } = fault
  if (mode === undefined || databaseBackNs === undefined) return faultClause(fault)
  return `${faultClause(fault)} in ${formatMs(sinceMs(BigInt(firstNs), databaseBackNs))} ${failoverManners[mode]}`
}

function describeEvents({ faults, incidents, rto }: Journal): string {
  const injected = faults.filter(({ background }) => !background)
  const events = injected.length > 0 ? injected.map(detailedClause) : incidents.map(({ title }) => title)
  if (events.length === 0) return faults.map(faultClause).join(', and ') || 'No fault was injected'
  if (events.length <= maxNamedEvents) return events.join(', then ')
  const count = `${events.length} ${injected.length > 0 ? 'faults' : 'incidents'}`
  const worst = injected.filter(({ id }) => rto.incident?.split('+').includes(id))
  return worst.length === 0 ? count : `${count}, during which ${worst.map(faultClause).join(' and ')}`
}

/** The reason for the verdict comes first. The downtime and any loss are never omitted. */
export function mainResultsOf(journal: Journal): readonly string[] {
  const { problems, others } = statementsOf(journal)
  const hasLoss = storeLosses(journal).some(({ lostCount }) => lostCount)
  const ids = ['app-recovery', 'rto']
  if (hasLoss || problems.length === 0) ids.push('rpo')
  const always = [...problems, ...others].filter(({ id, status }) => ids.includes(id) && status !== 'not-applicable')
  const describe = ({ id, status, text, limit }: Statement): string => {
    const short = truncate(withoutImplicitRegion(text).replace(/\.$/, ''), maxResultLength)
    if (status === 'unknown' && id === problems[0]?.id) return `${id} is undecided (${short})`
    const isBare = !selfExplanatory.has(id) && objectivesOf(journal).some((objective) => objective.id === id)
    return [isBare && id, short, status === 'fail' && id !== 'app-recovery' && limit].filter(Boolean).join(' ')
  }
  if (journal.verdict === 'unknown' && journal.interruption !== null)
    return [`no verdict (${truncate(journal.interruption, maxResultLength)})`]
  return [...new Set([...problems.slice(0, 1), ...always])].map(describe)
}

export interface Lead {
  readonly event: string
  readonly outcome: string
}

export function leadOf(journal: Journal): Lead {
  // The name of a service keeps its case.
  const event = describeEvents(journal).replace(/^(?=(?:the|region|every|all) )./, (first) => first.toUpperCase())
  return { event: `${event}:`, outcome: `${mainResultsOf(journal).join('; ') || 'nothing was measured'}.` }
}
