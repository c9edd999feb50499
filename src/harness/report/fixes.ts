// Suggests what to change after a drill that did not pass.
import { registeredStacks } from '#harness/registry.ts'
import { coreRules } from '#harness/rules/table.ts'
import type { Advice, Symptom } from '#schema/client-library.ts'
import type { Journal } from '#schema/journal.ts'
import type { RuleResult } from '#schema/rules.ts'
import { caseJournals } from './cases.ts'
import type { Fact } from './content.ts'
import { diagnosesOf } from './diagnosis.ts'
import { storeLosses } from './format-metrics.ts'
import { rootProblemsOf } from './statements.ts'

export interface Fix {
  readonly text: string
  /** The URL of the library's documentation. */
  readonly link?: string
}

const generalRemedies: Record<Symptom, string> = {
  exited: 'Handle the errors of idle connections, and let the pool reconnect',
  hung: 'Set a query or socket timeout in the client',
  blocking: 'Set short connect and read timeouts',
  'old-address': 'Set a connect timeout, and limit DNS caching',
  'read-only': "Discard a connection after a read-only error, or limit each connection's lifetime",
  'stays-down': 'Replace a connection after an error, keep retrying, and reload lost state, such as scripts',
  unlimited: "Limit the pool's size, or the number of workers, to less than the database's connection limit",
  duplicates: 'Retry only idempotent writes, for example those with a unique key',
  'not-optional': 'Set short timeouts, queue no commands, and treat an error as a cache miss',
}

/** Each completes "no setting …". */
const cures: Record<Symptom, string> = {
  exited: 'prevents the exit',
  hung: 'ends a hung query',
  blocking: 'ends the wait',
  'old-address': 'gives up the old address',
  'read-only': 'drops a read-only connection',
  'stays-down': 'makes it reconnect',
  unlimited: 'limits its connections',
  duplicates: 'prevents the duplicates',
  'not-optional': 'makes a store optional',
}

export function fixForClient({ services, symptom, library, isAmbiguous, remedy }: Advice): Fix {
  const users = services.join(', ')
  if (remedy === null) {
    const reason = library === null ? `the client library of ${users} was not recognized` : `${library} in ${users}`
    return { text: `${generalRemedies[symptom]} (general advice; ${reason}).` }
  }
  const subject = `${library} in ${users}${isAmbiguous ? ', if used directly' : ''}`
  const change =
    remedy.set === undefined ? `no setting ${cures[symptom]}, so change the code. ${remedy.code}` : `set ${remedy.set}`
  return { text: `${subject}: ${change.replace(/\.$/, '')}${remedy.tested ? '' : ' (untested)'}.`, link: remedy.docs }
}

function fixForLoss({ faults }: Journal): string {
  return faults.some(({ emptiedTables }) => emptiedTables?.length)
    ? 'Store writes in durable tables, and return database errors instead of a success.'
    : 'Return database errors instead of a success.'
}

/** Whether the advice for the clients replaces the rule's own remedy. */
function hasAdvice({ advice = [] }: Journal, rule: string): boolean {
  if (rule === 'no-duplicate-rows') return advice.some(({ symptom }) => symptom === 'duplicates')
  return ['app-recovery', 'service-recovery'].includes(rule) && advice.some(({ symptom }) => symptom !== 'duplicates')
}

function fixForOutage(journal: Journal): string {
  const diagnosis = diagnosesOf(journal).main.find(({ topic }) => topic === 'outage')
  const cause = diagnosis?.sentences.find(({ setting }) => setting !== null)
  if (cause !== undefined) return `Check the setting ${cause.setting}.`
  const longest = diagnosis?.rows.find(({ isLongest }) => isLongest)
  if (longest?.setting) return `Shorten the longest phase, ${longest.phase}, with the setting ${longest.setting}.`
  const start = diagnosis?.sentences.some(({ isCause }) => isCause) ? 'Remove the cause above' : 'Find the cause'
  return `${start}. The report has every service's log on a timeline.`
}

function fixFor(journal: Journal, { id }: RuleResult): string | undefined {
  if (id === 'rto') return fixForOutage(journal)
  if (id === 'app-recovery' && storeLosses(journal).some(({ lostCount }) => lostCount)) return fixForLoss(journal)
  if (hasAdvice(journal, id)) return undefined
  const emptied = journal.faults.flatMap(({ emptiedTables = [] }) => emptiedTables)
  if (id === 'effect' && emptied.length > 0)
    return `The failover emptied ${emptied.join(', ')}. Keep jobs and their effects in durable tables.`
  const rules = [...coreRules, ...registeredStacks().flatMap((stack) => stack.rules ?? [])]
  // The ID of a part with its own limit continues with its subject.
  return rules.find((rule) => id === rule.id || id.startsWith(`${rule.id} `))?.remedy
}

/** A blind game day has something to teach even if it passes. */
function fixesForTeam({ exercise }: Journal): readonly Fix[] {
  const kinds = exercise?.timeline.map(({ kind }) => kind) ?? []
  if (!kinds.includes('impact')) return []
  if (!kinds.includes('notice')) return [{ text: 'Nobody reported the outage. Alert on failed and slow requests.' }]
  const wasRepairedByHand = kinds.includes('repair') && kinds.indexOf('repair') < kinds.lastIndexOf('restored')
  return wasRepairedByHand
    ? [{ text: 'Service returned only after a repair by hand. Automate it with a health check, or add a replica.' }]
    : []
}

/** The clients' changes, one fix for the data and one for the objectives. The reason of an undecided objective has its own. */
export function fixesOf(journal: Journal): readonly Fix[] {
  const problems = rootProblemsOf(journal)
  const failed = problems.filter(({ status }) => status === 'fail')
  const safety = failed.find(({ kind }) => kind === 'safety')
  const objective = failed.find(({ kind, id }) => kind === 'objective' && !(safety && id === 'rpo'))
  const main = [safety ?? [], objective ?? []].flat()
  // After an interruption, the other doubts follow from it.
  const other = failed[0] ?? problems.find(({ kind }) => kind === 'validity' && journal.interruption === null)
  const chosen = main.length > 0 || other === undefined ? main : [other]
  const general = chosen.flatMap((problem) => fixFor(journal, problem) ?? []).map((text) => ({ text }))
  const fixes = [...(journal.advice ?? []).map(fixForClient), ...general, ...fixesForTeam(journal)]
  // One setting can cure several symptoms.
  return [...new Map(fixes.map((fix) => [fix.text, fix])).values()]
}

/** Each fix of a drill once, labeled with the cases that need it. */
export function fixFacts(whole: Journal): readonly Fact[] {
  const fixes = caseJournals(whole).flatMap((journal) => fixesOf(journal).map((fix) => ({ fix, name: journal.case })))
  return [...Map.groupBy(fixes, ({ fix }) => fix.text).values()].map((same) => ({
    ...same[0]!.fix,
    label: whole.cases === undefined ? 'fix' : `fix ${same.map(({ name }) => name).join(', ')}`,
  }))
}
