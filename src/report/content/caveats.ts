// Divides the findings into doubts about this drill, and things that every such drill leaves untested.
import { isOfSoleDatabase } from '#schema/faults/database-failover.ts'
import { manuallyStarted } from '#judge/rules/findings.ts'
import type { Journal } from '#schema/journal/journal.ts'
import type { RuleResult } from '#schema/journal/rules.ts'
import { formatCount } from '#schema/values.ts'
import { findingsOf, objectivesOf } from './rules.ts'

export const untestedByFinding: Readonly<Record<string, string>> = {
  emulated: 'a real failover (emulated)',
  'writes-untested': 'writes (no write request)',
  'cached-reads': 'reads without the cache',
  'reloaded-cache': 'an empty cache (it reloaded its keys)',
  'pool-untested': 'any pool that the workload does not use',
  'duplicates-unchecked': 'duplicates (no verify.query)',
  'own-client': "the RTO with your app's client (firedrill's reconnects)",
  'one-standby': 'the other standbys (--vary target=each)',
  'kept-dns-names': 'dead services losing their DNS names',
  'kept-addresses': 'new addresses',
  'no-probes': 'a short replication lag (no probe writes)',
  'backup-age': 'a backup of the greatest age',
}

/** Whether the summary says this elsewhere, or it is no doubt. */
function isRedundant({ id }: RuleResult, { dataSets, errorRate, incidents, rto, rules }: Journal): boolean {
  if (['skipped-steps', 'not-covered', 'unexercised-services', 'manual-start'].includes(id)) return true
  if (id === 'retries-untested') return true
  if (id === 'small-sample') return errorRate?.failed === 0
  if (dataSets !== undefined) return false
  if (id === 'outage-on-heal') return incidents.every((own) => own.cause !== 'heal' || own.id === rto.incident)
  if (id === 'rto-lower-bound') return rules.some((rule) => rule.id === 'rto' && rule.status === 'fail')
  return id === 'tolerated-loss' || id === 'rpo-lower-bound'
}

export function doubtsOf(journal: Journal): readonly RuleResult[] {
  return findingsOf(journal).filter((finding) => !(finding.id in untestedByFinding) && !isRedundant(finding, journal))
}

function untestedRetries(journal: Journal, drill: readonly Journal[]): readonly string[] {
  const tested = drill
    .flatMap(({ faults }) => faults)
    .filter(({ target, commitsInDoubt }) => commitsInDoubt && journal.faults.some((own) => own.target === target))
  const store = journal.faults.find((fault) => !isOfSoleDatabase(fault))?.store?.service
  const retries = store === undefined ? 'retries' : `retries with ${store}`
  // A reset spares a worker's only connection.
  if (tested.length > 0)
    return tested.every(({ mode }) => mode === 'reset') ? [`${retries} in small pools (mode silent)`] : []
  return findingsOf(journal).some(({ id }) => id === 'retries-untested') ? [`${retries} (no commit in doubt)`] : []
}

function untestedTransactions(journal: Journal, drill: readonly Journal[]): readonly string[] {
  const unmet = journal.faults.find(({ transactionsCut }) => transactionsCut === 0)
  if (unmet === undefined) return []
  const faults = drill.flatMap((own) => own.faults).filter(({ target }) => target === unmet.target)
  if (faults.some(({ transactionsCut }) => transactionsCut)) return []
  return [`a cut inside a transaction${unmet.store ? ` of ${unmet.store.service}` : ''} (none was met)`]
}

/** The default `max_connections` of Postgres. Few pools are larger. */
const largePool = 100

/** A pool that loses a connection with each error works until it has lost them all. */
function untestedLeak(journal: Journal, drill: readonly Journal[]): readonly string[] {
  const failover = journal.faults.find(({ kind, store }) => kind === 'database-failover' && !store?.isOptional)
  if (failover === undefined || journal.verdict !== 'pass') return []
  const cases = drill.filter(({ faults }) => faults.some(({ target }) => target === failover.target))
  const errors = Math.max(...cases.map(({ requests }) => (requests.failed ?? 0) + (requests.unknown ?? 0)))
  return errors < largePool ? [`a leak in a large pool (${formatCount(errors, 'request')} failed)`] : []
}

/** The finding `rate-dependent` misses a pool whose requests overlap so often that it replaces nearly every connection. */
function untestedLowLoad(journal: Journal): readonly string[] {
  const hadReadOnlyConnections = journal.faults.some(({ demotedConnections }) => demotedConnections)
  const isReported = findingsOf(journal).some(({ id }) => id === 'rate-dependent')
  return journal.verdict === 'pass' && hadReadOnlyConnections && !isReported
    ? ['read-only at a lower request rate']
    : []
}

const maxNamedHosts = 3

/** Such as `a.example, b.example, c.example and 2 more`. */
export function nameHosts(hosts: readonly string[]): string {
  const distinct = [...new Set(hosts)]
  const rest = distinct.length - maxNamedHosts
  return distinct.slice(0, maxNamedHosts).join(', ') + (rest > 0 ? ` and ${rest} more` : '')
}

/** A map gives each third party a case of its own. */
function untestedThirdParties({ mapRow }: Journal, drill: readonly Journal[]): readonly string[] {
  const hosts = drill.flatMap(({ thirdParties = [] }) => thirdParties)
  if (hosts.length === 0) return []
  const hasHung = drill.some(({ faults }) => faults.some(({ thirdParty }) => thirdParty))
  if (hasHung || mapRow !== undefined) return [`the normal answers of ${nameHosts(hosts)}`]
  return [`calls to ${nameHosts(hosts)} (outside the stack; test a hang with ./firedrill map --case silent)`]
}

/** @param drill the journals of all cases, of which one suffices to test the retries of a store's writes */
export function untestedIn(journal: Journal, drill: readonly Journal[]): readonly string[] {
  const { steps, stack, rto, rpoIsLowerBound } = journal
  const ids = findingsOf(journal).map(({ id }) => id)
  const untested = [
    ...untestedRetries(journal, drill),
    ...untestedTransactions(journal, drill),
    ...ids.flatMap((id) => untestedByFinding[id] ?? []),
  ]
  if (ids.includes('manual-start'))
    untested.unshift(`a reboot (no restart policy: ${manuallyStarted(journal.faults).join(', ')})`)
  if (stack.isAvailabilityOnly) untested.push(untestedByFinding['writes-untested']!)
  if (ids.includes('small-sample') && journal.errorRate?.failed === 0) untested.push('rare errors (small sample)')
  untested.push(...untestedLeak(journal, drill), ...untestedLowLoad(journal))
  if (rpoIsLowerBound) untested.push('the loss of unsynced data (no real disks)')
  if (ids.includes('skipped-steps'))
    for (const { title, kind, skipped } of steps)
      if (skipped !== undefined && !['wait-for', 'hold', 'heal'].includes(kind))
        untested.push(`"${title}" (${skipped})`)
  const isolated = Object.entries(rto.areas).flatMap(([area, times]) => (times.isolated ? area : []))
  if (isolated.length > 0 && objectivesOf(journal).every(({ id }) => id !== 'region-return'))
    untested.push(`the return of ${isolated.join(', ')}`)
  return [...untested, ...untestedThirdParties(journal, drill), ...stack.notCovered]
}
