// A drill is measured separately for each data set. The journal of the first data set also holds the combined result.
import { exitCodes, type Journal } from '#schema/journal/journal.ts'
import { resultOf, type RuleResult, withholdsPass, worstStatus } from '#schema/journal/rules.ts'
import { verdictOf } from '../rules/apply.ts'

const isProblem = (result: Pick<RuleResult, 'status'>): boolean => withholdsPass(result) || result.status === 'warning'

/**
 * Adds the problems of the other data sets to a rule's result. A problem with the same status and reason as that result
 * is not repeated; this happens if it affects the whole world.
 */
function combine(own: RuleResult, others: readonly Journal[]): RuleResult {
  const additions = others
    .map((journal) => ({ ...resultOf(journal, own.id), dataSet: journal.dataSet }))
    .filter((other) => isProblem(other) && (other.status !== own.status || other.reason !== own.reason))
  if (additions.length === 0) return own
  const isFinding = own.kind === 'finding'
  const reasons = additions.map(({ dataSet, reason }) => `${isFinding ? 'Data' : 'data'} set ${dataSet}: ${reason}`)
  if (isProblem(own)) reasons.unshift(own.reason)
  const parts = additions.flatMap(({ dataSet, parts = [] }) =>
    parts.filter(isProblem).map((part) => ({ ...part, subject: `${part.subject} in ${dataSet}` })),
  )
  const status = worstStatus([own, ...additions].map((result) => result.status))
  const combined = { ...own, status, reason: reasons.join(isFinding ? ' ' : '; ') }
  return parts.length === 0 ? combined : { ...combined, parts: [...(own.parts ?? []), ...parts] }
}

/** Gives each rule its worst result in any data set, and the journal the worst verdict. */
export function withDataSets(own: Journal, others: readonly Journal[]): Journal {
  if (others.length === 0) return own
  const rules = own.rules.map((result) => combine(result, others))
  const verdict = verdictOf(rules)
  const dataSets = Object.fromEntries([own, ...others].map((journal) => [journal.dataSet, journal]))
  return { ...own, verdict, exitCode: exitCodes[verdict], rules, dataSets }
}
