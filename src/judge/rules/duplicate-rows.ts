// No table that holds the written keys has a write more than once.
import { acceptTableHint } from '#schema/load/key-tables.ts'
import { formatCount, formatList } from '#schema/values.ts'
import type { Drill } from '../measure/measure.ts'
import { classifyRepeats, findDuplicated } from '../measure/workloads/table-rows.ts'
import { fail, type Outcome, passUnless, unknown } from './rule.ts'

export function wereRowsCounted({ context: { record, tables } }: Drill): boolean {
  const isCounted = tables?.verified.some(({ rowsPerKey, isChild }) => !isChild && rowsPerKey !== undefined) === true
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
