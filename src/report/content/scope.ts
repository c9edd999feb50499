// Describes the scope of a drill's result. A *doubt* is a reason to distrust this result. A *gap* is an untested part of
// this stack, which the user can add to the drill.
import { presentationOf } from '#extensions/registry.ts'
import { nameOfStore } from '#schema/faults/database-failover.ts'
import { availableNsOf, type CaseResult, dataSetJournals, isMainFault, type Journal } from '#schema/journal/journal.ts'
import { hasStatus, type RuleResult } from '#schema/journal/rules.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { failbackImpossible, failbackSkipped } from '#schema/runbook/runbook-steps.ts'
import { formatBytes, formatCount, formatFirstFew, formatList, formatMs, itOrThem, wasOrWere } from '#schema/values.ts'
import { sum } from '#util/distribution.ts'
import { firedrill } from '#world/host/checkout.ts'
import { faultTested } from '#judge/rules/services.ts'
import { caseJournals } from './cases.ts'
import type { Fact, Section } from './content.ts'
import { findingsOf } from './rules.ts'

const distinct = (texts: readonly string[]): readonly string[] => [...new Set(texts)]

/** The findings that are not gaps. */
export function qualifiersOf(journal: Journal): readonly RuleResult[] {
  return findingsOf(journal).filter((finding) => presentationOf(finding).gap === undefined)
}

/** The findings that are not gaps, and that the results in a summary do not already state. */
export function doubtsOf(journal: Journal): readonly RuleResult[] {
  if (journal.dataSets !== undefined) return qualifiersOf(journal)
  return qualifiersOf(journal).filter((finding) => !presentationOf(finding).isRedundant?.(journal))
}

/** Whether the drill was interrupted before its first fault. Its other results then only reflect that interruption. */
export function hasNotBegun({ verdict, interruption, faults, incidents, topology }: Journal): boolean {
  const hasResult = verdict === 'fail' && incidents.length > 0
  return !hasResult && interruption !== null && faults.length === 0 && !topology.hasScriptedFaults
}

/** The failed result, such as that of an alert, from which the outage and most other failures follow. */
export function stoppingRuleOf({ rules }: Journal): RuleResult | undefined {
  return rules.find((result) => result.status === 'fail' && presentationOf(result).isRootCause)
}

/** Whether the drill ended before its fault, or its failover went wrong, so that its measurements only reflect that. */
export const hasNoMeasurements = (journal: Journal): boolean =>
  hasNotBegun(journal) || stoppingRuleOf(journal) !== undefined

/** The reasons of the findings that are gaps, the most important first. They explain how to close the gap. */
function gapReasons(journals: readonly Journal[]): readonly string[] {
  const ranked = journals.flatMap(findingsOf).flatMap((finding) => {
    const { gap } = presentationOf(finding)
    return typeof gap === 'number' ? { rank: gap, reason: finding.reason } : []
  })
  return ranked.toSorted((left, right) => left.rank - right.rank).map(({ reason }) => reason)
}

const maxNames = 5

export const nameSome = (names: readonly string[]): string => formatFirstFew(distinct(names), maxNames)

export const nameCases = (names: readonly string[]): string =>
  `the case${names.length === 1 ? '' : 's'} ${nameSome(names)}`

/** Completes the advice "Add a request …". It suggests `firedrill record` only for an app that firedrill runs. */
function howToAdd({ stack, topology }: Journal): string {
  return stack.hasOwnClient || topology.hasNoContainers ? 'to the workload' : `with \`${firedrill} record\``
}

export function missingWrite(journals: readonly Journal[]): readonly string[] {
  const journal = journals.find(({ stack }) => stack.isAvailabilityOnly)
  if (journal === undefined) return []
  return [`The workload has no write, so data loss was not tested. Add one ${howToAdd(journal)}.`]
}

export function unusedServices(journal: Journal, names: readonly string[]): readonly string[] {
  // A workload that goes straight to a database has no requests to add.
  if (names.length === 0 || journal.stack.hasOwnClient) return []
  const unused = formatList(names, 'disjunction')
  return [`No request used ${unused}. Add one that does ${howToAdd(journal)}.`]
}

/**
 * The services that no case has exercised. A case that did not count its traffic is ignored. The target of a failed case
 * was evidently needed, if only by a scheduled job.
 */
function unexercisedIn(journals: readonly Journal[]): readonly string[] {
  const [first = [], ...others] = journals.flatMap(({ unexercised }) => (unexercised ? [unexercised] : []))
  const failed = journals.filter((journal) => journal.verdict === 'fail' && hasStatus(journal, faultTested.id, 'pass'))
  const isNeeded = (name: string): boolean =>
    failed.some(({ faults }) => faults.some(({ targets }) => targets.length === 1 && targets[0]!.service === name))
  // A further request cannot change the result of a part that is lost or accepted.
  const settled = journals.flatMap(({ state }) => state?.rows.filter((row) => row.state !== 'verified') ?? [])
  const isSettled = (name: string): boolean => settled.some(({ location }) => location === name)
  return first.filter((name) => others.every((other) => other.includes(name)) && !isNeeded(name) && !isSettled(name))
}

/** The faults of all cases that affected the same target as this one. */
function faultsOn(target: string, journals: readonly Journal[]): Journal['faults'] {
  return journals.flatMap(({ faults }) => faults).filter((fault) => fault.target === target)
}

function refusedCommits(journals: readonly Journal[]): readonly string[] {
  return journals
    .flatMap(({ faults }) => faults)
    .filter(
      ({ target, commitGateError }) =>
        commitGateError && !faultsOn(target, journals).some((fault) => fault.commitsInDoubt),
    )
    .map(
      (fault) =>
        `Retries were not tested, because ${nameOfStore(fault)} refused to hold a commit (${fault.commitGateError}). Name a superuser in its URL.`,
    )
}

export const describeStub = (hosts: readonly string[]): string =>
  `A drill cannot reach ${nameSome(hosts)}, so no call got a normal answer. Add a stub to your compose file, with the host's name as a network alias.`

function thirdPartyGaps(journals: readonly Journal[]): readonly string[] {
  const hosts = journals.flatMap(({ thirdParties = [] }) => thirdParties)
  if (hosts.length === 0) return []
  if (journals.some(({ faults }) => faults.some(({ thirdParty }) => thirdParty))) return [describeStub(hosts)]
  return [
    `The stack calls ${nameSome(hosts)}, which a drill cannot reach. To test a call that hangs, run \`${firedrill} map --case silent\`.`,
  ]
}

function unverifiedTables(journals: readonly Journal[]): readonly string[] {
  const namesOf = (kind: 'verified' | 'unverified') =>
    new Set(journals.flatMap(({ keyTables }) => keyTables?.[kind] ?? []))
  const names = [...namesOf('unverified').difference(namesOf('verified'))]
  if (names.length === 0) return []
  return [
    `firedrill found only some of the writes in ${formatList(names)}, so it did not count a loss there. If that is normal, as in a queue, list the name under \`accept.tables\`.`,
  ]
}

function uncheckedTables(journals: readonly Journal[]): readonly string[] {
  const checked = new Set(journals.flatMap(({ keyTables }) => keyTables?.verified ?? []))
  const names = [...new Set(journals.flatMap((journal) => journal.uncheckedTables ?? [])).difference(checked)]
  if (names.length === 0) return []
  const subject = `${names.length === 1 ? 'The table' : 'The tables'} ${nameSome(names)}`
  return [`${subject} grew with the load, but ${wasOrWere(names.length)} not checked for lost writes.`]
}

function planGaps(journal: Journal): readonly string[] {
  const gaps = journal.rules.flatMap((result) => presentationOf(result).describeGaps?.(result, journal) ?? [])
  if (journal.rpoIsLowerBound)
    gaps.push(
      "The power loss spared unsynced data, because the host's page cache kept it. To lose that too, set `disks` in the topology.",
    )
  return gaps
}

export function unselectedCases(cases: readonly CaseResult[]): readonly string[] {
  const unselected = cases.filter(({ status }) => status === 'not-selected')
  const byProvider = Map.groupBy(unselected, ({ provider }) => (provider?.selects === false ? provider.label : null))
  return [...byProvider].map(([provider, same]) => {
    const names = nameCases(same.map(({ name }) => name))
    const them = itOrThem(same.length)
    return provider === null
      ? `This run left out ${names}. To include ${them}, run without a selection.`
      : `This run left out ${names}, which ${provider} does not document. To include ${them}, use \`--case\`.`
  })
}

function describeUnmeasured({ verdict }: Journal): string {
  const remedy = verdict === 'fail' ? 'To run it anyway, add' : 'To run it, use'
  return `The case under load did not run, so the outage and the lost writes were not measured. ${remedy} \`--case under-load\`.`
}

/** Whether a store has moved in a drill without a case at rest. */
function lacksComparison({ state, cases, isAtRest }: Journal): boolean {
  const hasComparison = isAtRest || cases?.some((result) => result.isAtRest && result.journal !== undefined)
  return state !== undefined && !state.hasComparedStop && !hasComparison
}

/**
 * The gaps of a stack, the most important first.
 * @param drills one drill, or those of a suite
 */
export function gapsOf(...drills: readonly Journal[]): readonly string[] {
  const journals = drills.flatMap(caseJournals).filter((journal) => !hasNoMeasurements(journal) && !journal.isAtRest)
  const stopped = drills.filter(({ isAtRest, cases }) => isAtRest && cases !== undefined).map(describeUnmeasured)
  const ofSetup = drills.flatMap(({ stack }) => stack.setupGaps ?? [])
  if (journals.length === 0) return distinct([...stopped, ...ofSetup])
  return distinct([
    ...stopped,
    ...ofSetup,
    ...journals.flatMap(({ stack }) => stack.unbuiltImages ?? []),
    ...missingWrite(journals),
    ...unusedServices(journals[0]!, unexercisedIn(journals)),
    ...journals.flatMap(({ stack }) => stack.notCovered),
    ...gapReasons(journals),
    ...thirdPartyGaps(journals),
    ...refusedCommits(journals),
    ...unverifiedTables(journals),
    ...uncheckedTables(journals),
    ...journals.flatMap(planGaps),
    ...unselectedCases(drills.flatMap(({ cases = [] }) => cases)),
  ])
}

/** The acknowledged writes that the final read found in the first store. */
function countVerifiedWrites({ ackedWrites, rpo, stack }: Journal): number {
  const lostCount = rpo[stack.stores[0]?.name ?? '']?.lostCount ?? null
  return lostCount === null ? 0 : ackedWrites - lostCount
}

/** The duration of the drill's longest fault. The time after the end of the load does not count. */
function longestFaultMs({ faults, loadNs }: Journal): number {
  const durationsMs = faults.filter(isMainFault).map((fault) => {
    const endsNs = [availableNsOf(fault), loadNs?.to ?? null].filter((endNs) => endNs !== null)
    return endsNs.length === 0 ? 0 : Math.min(...endsNs.map((endNs) => sinceMs(BigInt(fault.firstNs), endNs)))
  })
  return Math.max(0, ...durationsMs)
}

/**
 * States how much a PASS has tested. Null for any other verdict.
 * @param drills one drill, or those of a suite
 */
function describeScope(...drills: readonly Journal[]): string | null {
  const journals = drills.flatMap(caseJournals).flatMap(dataSetJournals)
  if (journals.length === 0 || drills.some(({ verdict }) => verdict !== 'pass')) return null
  if (journals.some(({ topology }) => topology.lacksAccount))
    return 'The data was compared at rest. The pages, the RTO and the RPO were not tested, because no account is stated.'
  if (journals.every(({ isAtRest }) => isAtRest)) return 'The data and the pages were compared at rest, without load.'
  const clients = journals.flatMap((journal) => Object.values(journal.clients))
  const hasReads = clients.some(({ read }) => read.healthyMedianMs !== null)
  const hasWrites = journals.some(({ ackedWrites }) => ackedWrites > 0)
  const verified = sum(journals.map(countVerifiedWrites))
  const faultMs = Math.max(...journals.map(longestFaultMs))
  const onlyKind = hasWrites ? 'only writes' : 'only reads'
  const clauses = [`The load had ${hasWrites && hasReads ? 'reads and writes' : onlyKind}`]
  if (hasWrites) clauses.push(`${formatCount(verified, 'write')} ${wasOrWere(verified)} verified`)
  const updateCount = sum(journals.map((journal) => journal.updateCount ?? 0))
  if (updateCount > 0) clauses.push(`${formatCount(updateCount, 'update')} ${wasOrWere(updateCount)} read back`)
  if (faultMs > 0) clauses.push(`the longest fault lasted ${formatMs(faultMs)}`)
  const bytes = Math.max(...journals.map(({ largestStoreBytes }) => largestStoreBytes))
  if (bytes > 0) clauses.push(`the largest store had ${formatBytes(bytes)} on disk`)
  const last = clauses.pop()
  const sentences = [clauses.length === 0 ? `${last}.` : `${clauses.join(', ')}, and ${last}.`]
  for (const reason of [failbackSkipped, failbackImpossible])
    if (journals.some(({ steps }) => steps.some(({ skipped }) => skipped === reason)))
      sentences.push(`The failback was not tested, because ${reason}.`)
  if (journals.some(lacksComparison)) sentences.push('Rows other than those of the load were not compared.')
  const lacksUpdates = hasWrites && journals.every((journal) => journal.stack.writeHosts && !journal.updateCount)
  if (lacksUpdates) sentences.push('Updates were not tested, so a stale cache would go unnoticed.')
  if (journals.some(({ stack }) => stack.effect !== undefined))
    sentences.push('Jobs without the effect, such as scheduled ones, were not counted.')
  return sentences.join(' ')
}

export function scopeFacts(...drills: readonly Journal[]): readonly Fact[] {
  const text = describeScope(...drills)
  return text === null ? [] : [{ label: 'Scope', text }]
}

export function gapsSection(whole: Journal): Section {
  return { id: 'not-tested', title: 'Not tested', items: gapsOf(whole) }
}
