// The sentence that opens a report: what broke, and what that did to the clients and the data.
import { type FailoverMode, isOfOptionalStores } from '#schema/database-failover.ts'
import { parseFaultTarget } from '#schema/fault-target.ts'
import { faultName } from '#schema/faults.ts'
import { type FaultRecord, isUnproven, type Journal } from '#schema/journal.ts'
import { implicitRegion } from '#schema/layout.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatMs } from '#schema/values.ts'
import { storeLosses } from './format-metrics.ts'
import { truncate } from './format.ts'
import { objectivesOf } from './rules.ts'
import { type Statement, statementsOf } from './statements.ts'

const maxNamedEvents = 2
const maxResultLength = 150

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

const listOf = (names: readonly string[]): string => new Intl.ListFormat('en-GB').format(names)

/** The name of a container in the logs, which has its site only if it would be ambiguous. */
export function shortName({ logSources }: Journal, name: string): string {
  return logSources.find(({ service, site }) => `${service}.${site}` === name)?.service ?? withoutImplicitRegion(name)
}

function subjectOf(journal: Journal, { target, requestedTarget, mode }: FaultRecord): string {
  const parsed = parseFaultTarget(target)
  const list = (names: readonly string[]): string => listOf(names.map((name) => shortName(journal, name)))
  if (parsed.form === 'all-links') return 'every link'
  if (parsed.form === 'groups') return `the link from ${parsed.groups.map(list).join(' to ')}`
  if ('from' in parsed) return `the link from ${list(parsed.from)} to ${list(parsed.to)}`
  if (parsed.form === 'bridge') return `every link that bypasses ${parsed.region}`
  if (parsed.form === 'region' && requestedTarget === 'region of primary')
    return `the primary region (${parsed.region})`
  if (parsed.form !== 'services') return target
  const services = list(parsed.services.map(({ name }) => name))
  return requestedTarget === 'primary' && mode === undefined ? `the primary (${services})` : services
}

/** Such as `the primary region (a) lost power`. */
export function faultClause(journal: Journal, fault: FaultRecord): string {
  const predicate = predicates[fault.kind]
  if (predicate === undefined || isUnproven(fault)) return withoutImplicitRegion(faultName(fault))
  return `${subjectOf(journal, fault)} ${predicate}`
}

function detailedClause(journal: Journal, fault: FaultRecord): string {
  const { mode, firstNs, databaseBackNs } = fault
  const clause = faultClause(journal, fault)
  if (mode === undefined || databaseBackNs === undefined) return clause
  return `${clause} in ${formatMs(sinceMs(BigInt(firstNs), databaseBackNs))} ${failoverManners[mode]}`
}

function describeEvents(journal: Journal): string {
  const { faults, incidents, rto } = journal
  const clausesOf = (some: readonly FaultRecord[]): string[] => some.map((fault) => faultClause(journal, fault))
  const injected = faults.filter(({ background }) => !background)
  if (injected.length === 1) return detailedClause(journal, injected[0]!)
  const events = injected.length > 0 ? clausesOf(injected) : incidents.map(({ title }) => title)
  if (events.length === 0) return listOf(clausesOf(faults)) || 'No fault was injected'
  if (events.length <= maxNamedEvents) return events.join(', then ')
  const count = `${events.length} ${injected.length > 0 ? 'faults' : 'incidents'}`
  const worst = injected.filter(({ id }) => rto.incident?.split('+').includes(id))
  return worst.length === 0 ? count : `In a series of ${count}, ${listOf(clausesOf(worst))}`
}

/** The words that a statement needs before it, away from the label of its rule. */
function prefixOf(journal: Journal, { id, status }: Statement): string {
  const { rto, dataSets } = journal
  if (status === 'unknown' && id !== 'rpo') return `${id} is undecided: `
  if (id === 'rto') return dataSets === undefined && (rto.restoredMs || rto.ongoingOutageMs) ? 'service was ' : ''
  if (id === 'app-recovery') return status === 'pass' && !isOfOptionalStores(journal) ? 'requests ' : ''
  return id !== 'rpo' && objectivesOf(journal).some((objective) => objective.id === id) ? `${id} ` : ''
}

/** The reason for the verdict comes first, followed by the downtime and any loss. */
export function mainResultsOf(journal: Journal): readonly string[] {
  if (journal.verdict === 'unknown' && journal.interruption !== null)
    return [`no verdict (${truncate(journal.interruption, maxResultLength)})`]
  const { problems, others } = statementsOf(journal)
  const hasLoss = storeLosses(journal).some(({ lostCount }) => lostCount)
  const ids = ['app-recovery', 'rto']
  if (hasLoss || problems.length === 0) ids.push('rpo')
  const always = [...problems, ...others].filter(({ id, status }) => ids.includes(id) && status !== 'not-applicable')
  return [...new Set([...problems.slice(0, 1), ...always])].map((statement) => {
    const { id, status, text, limit } = statement
    const short = truncate(withoutImplicitRegion(text).replace(/\.$/, ''), maxResultLength)
    const isLimitMissed = status === 'fail' && limit !== undefined && id !== 'app-recovery'
    return `${prefixOf(journal, statement)}${short}${isLimitMissed ? ` ${limit}` : ''}`
  })
}

export interface Lead {
  readonly event: string
  /** Without a full stop. The first one is emphasized. */
  readonly results: readonly string[]
}

export function leadOf(journal: Journal): Lead {
  // The name of a service keeps its case.
  const event = describeEvents(journal).replace(/^(?=(?:the|region|every|all) )./, (first) => first.toUpperCase())
  return { event, results: mainResultsOf(journal) }
}
