import assert from 'node:assert/strict'
import { problemsOf } from '#report/content/rules.ts'
import type { Journal } from '#schema/journal/journal.ts'

/**
 * Asserts that the drill passed. If its only problem is that clients fell behind schedule, which a slow machine
 * causes, the verdict must be `unknown` instead.
 */
export function assertPassed(journal: Journal): void {
  const { verdict, interruption, drill } = journal
  const problems = problemsOf(journal)
  const isSlowMachine =
    problems.length === 1 &&
    problems.every(
      ({ id, status, reason }) =>
        id === 'load-as-planned' && status === 'unknown' && !/missing|shed|not planned/.test(reason),
    )
  assert.equal(verdict, isSlowMachine ? 'unknown' : 'pass', JSON.stringify({ drill, interruption, problems }, null, 1))
}
