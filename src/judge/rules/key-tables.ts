// Every table that holds the written keys has each acknowledged write, and has it once.
import { acceptTableHint } from '#schema/load/key-tables.ts'
import { formatCount, formatList } from '#schema/values.ts'
import type { Drill } from '../measure/measure.ts'
import { classifyRepeats, findDuplicated, type PartialWrites } from '../measure/workloads/key-tables.ts'
import { fail, finding, type Outcome, pass, passUnless, type Rule, unknown } from './rule.ts'

const maxGroups = 3

function describePartial({ writes, presentIn, absentFrom, incompleteIn }: PartialWrites, noun: string): string {
  const [is, lacks] = writes.length === 1 ? ['is', 'lacks'] : ['are', 'lack']
  const subject = formatCount(writes.length, noun)
  if (absentFrom.length === 0) return `${subject} ${lacks} some rows in ${formatList(incompleteIn)}`
  const places = [...presentIn, ...incompleteIn]
  const found = places.length === 0 ? 'found by the read' : `in ${formatList(places)}`
  return `${subject} ${is} ${found} but not in ${formatList(absentFrom, 'disjunction')}`
}

function describeGroups(groups: readonly PartialWrites[], noun: string): string {
  const texts = groups.slice(0, maxGroups).map((group) => describePartial(group, noun))
  const more = groups.slice(maxGroups).flatMap(({ writes }) => writes).length
  return [...texts, ...(more === 0 ? [] : [`${more} more lack other rows`])].join('; ')
}

function whyNoTables({ context: { tables } }: Drill): string | null {
  if (tables === undefined) return 'no dependency was searched for the keys'
  return tables.verified.length === 0 && tables.problem === undefined ? 'no table keeps every key' : null
}

export const noPartialWrites: Rule = {
  id: 'no-partial-writes',
  kind: 'safety',
  summary: 'Each acknowledged write is in every table that normally holds all keys.',
  remedy: `Store the rows of a write in one transaction, or fail the request. A worker must retry until its row is stored. If a table may lack rows, ${acceptTableHint}.`,
  excusedBy: [],
  notApplicable: whyNoTables,
  judge({ context: { tables } }) {
    const { verified, partial, problem } = tables!
    if (partial.length === 0)
      return problem === undefined ? pass(`none in ${formatList(verified.map(({ name }) => name))}`) : unknown(problem)
    const reason = describeGroups(partial, 'acknowledged write')
    return problem === undefined ? fail(reason) : unknown(`${reason}, but ${problem}`)
  },
}

export const unackedPartialWrites: Rule = finding({
  id: 'partial-failed-writes',
  summary: 'A write that was not acknowledged is in all tables or in none.',
  remedy:
    'Store the rows of a write in one transaction, with its job in an outbox, or make sure that a retry completes them.',
  notApplicable: whyNoTables,
  find({ context: { tables } }) {
    const { partialUnacked, problem } = tables!
    return partialUnacked.length === 0 || problem !== undefined
      ? null
      : `${describeGroups(partialUnacked, 'failed write')}. A request that fails can leave a part of its data behind.`
  },
})

export function wereRowsCounted({ context: { record, tables } }: Drill): boolean {
  const isCounted = tables?.verified.some(({ rowsPerKey }) => rowsPerKey !== undefined) === true
  return isCounted || record.finalReads.badRows?.duplicated !== undefined
}

export function judgeDuplicates({ context: { record, tables } }: Drill): readonly Outcome[] {
  const { duplicates = [], mayBeNormal = [], jobs = [], attempts = [] } = classifyRepeats(record, tables)
  const outcomes = mayBeNormal.map(({ name, duplicated }) =>
    unknown(
      `${name} has extra rows for ${formatCount(duplicated.length, 'key')}, even long after the fault; if that is normal, ${acceptTableHint}`,
    ),
  )
  for (const { name, duplicated } of jobs)
    outcomes.push(
      unknown(
        `${name} has ${formatCount(duplicated.length, 'job')} more than once, which is harmless only if jobs are idempotent; to check that, give the workload an effect with a query`,
      ),
    )
  for (const { name, duplicated } of attempts)
    outcomes.push(
      unknown(
        `${name} has extra rows for ${formatCount(duplicated.length, 'key')}; if it records each attempt or job, ${acceptTableHint}`,
      ),
    )
  const keys = findDuplicated(record, tables)
  const place = duplicates.length === 0 ? '' : ` in ${formatList(duplicates.map(({ name }) => name))}`
  const rows = duplicates.some(({ rowsPerKey }) => rowsPerKey !== 1) ? 'more rows than usual' : 'duplicate rows'
  if (keys.length > 0)
    outcomes.unshift(fail(`${formatCount(keys.length, 'write')} left ${rows}${place}, such as ${keys[0]}`))
  return passUnless(outcomes, 'the final read found none')
}
