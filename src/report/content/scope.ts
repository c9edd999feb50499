// Describes the scope of a drill's result. A *doubt* is a reason to distrust this result. A *gap* is an untested part of
// this stack, which the user can add to the drill.
import { presentationOf } from '#extensions/registry.ts'
import { nameOfStore } from '#schema/faults/database-failover.ts'
import type { CaseResult, Journal } from '#schema/journal/journal.ts'
import { hasStatus, type RuleResult } from '#schema/journal/rules.ts'
import { formatFirstFew, formatList, itOrThem, wasOrWere } from '#schema/values.ts'
import { firedrill } from '#world/host/checkout.ts'
import { faultTested } from '#judge/rules/services.ts'
import { caseJournals } from './cases.ts'
import type { Section } from './content.ts'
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

export function gapsSection(whole: Journal): Section {
  return { id: 'not-tested', title: 'Not tested', items: gapsOf(whole) }
}
