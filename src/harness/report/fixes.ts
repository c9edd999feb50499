// Suggests what to change after a drill that did not pass.
import { registeredStacks } from '#harness/registry.ts'
import { coreRules } from '#harness/rules/table.ts'
import { isOfOptionalStores } from '#schema/database-failover.ts'
import type { Journal } from '#schema/journal.ts'
import type { RuleResult } from '#schema/rules.ts'
import { storeLosses } from './format-metrics.ts'
import { diagnosesOf } from './sections.ts'
import { rootProblemsOf } from './statements.ts'

/** Follows the table in docs/how-to/your-app.md. */
function fixForApp(journal: Journal): string | undefined {
  const { containerExits, faults } = journal
  const connections = faults.flatMap((fault) => fault.connections ?? [])
  if (containerExits !== undefined) return 'Handle the errors of idle connections, and let the pool reconnect.'
  if (storeLosses(journal).some(({ lostCount }) => lostCount))
    return faults.some(({ emptiedTables }) => emptiedTables?.length)
      ? 'Store writes in durable tables, and return database errors instead of a success.'
      : 'Return database errors instead of a success.'
  if (isOfOptionalStores(journal)) return 'Set short timeouts, queue no commands, and treat an error as a cache miss.'
  if (connections.some(({ connecting }) => connecting > 0)) return 'Set a connect timeout, and limit DNS caching.'
  if (connections.some(({ hung }) => hung > 0)) return 'Set a query or socket timeout in the client.'
  if (connections.some(({ active }) => active > 0)) return 'Discard a connection after a read-only error.'
  if (connections.length === 0 || connections.some(({ idle }) => idle > 0)) return undefined
  return 'Keep reconnecting with a short backoff, and reload lost state, such as scripts.'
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
  const emptied = journal.faults.flatMap(({ emptiedTables = [] }) => emptiedTables)
  if (id === 'effect' && emptied.length > 0)
    return `The failover emptied ${emptied.join(', ')}. Keep jobs and their effects in durable tables.`
  const rules = [...coreRules, ...registeredStacks().flatMap((stack) => stack.rules ?? [])]
  // The ID of a part with its own limit continues with its subject.
  const remedy = rules.find((rule) => id === rule.id || id.startsWith(`${rule.id} `))?.remedy
  return id === 'app-recovery' ? (fixForApp(journal) ?? remedy) : remedy
}

/** One fix for the data and one for the objectives. The reason of an undecided objective has its own advice. */
export function fixesOf(journal: Journal): readonly string[] {
  const problems = rootProblemsOf(journal)
  const failed = problems.filter(({ status }) => status === 'fail')
  const safety = failed.find(({ kind }) => kind === 'safety')
  const objective = failed.find(({ kind, id }) => kind === 'objective' && !(safety && id === 'rpo'))
  const main = [safety ?? [], objective ?? []].flat()
  // After an interruption, the other doubts follow from it.
  const other = failed[0] ?? problems.find(({ kind }) => kind === 'validity' && journal.interruption === null)
  return (main.length > 0 || other === undefined ? main : [other]).flatMap((problem) => fixFor(journal, problem) ?? [])
}
