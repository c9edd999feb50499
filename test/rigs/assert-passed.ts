import assert from 'node:assert/strict'
import type { Journal } from '#protocol/journal.ts'

/**
 * Asserts that the drill passed. If its only problem is that clients fell behind schedule, which a slow machine
 * causes, the verdict must be `unknown` instead.
 */
export function assertPassed({ verdict, objectives, checks, interruption, drill }: Journal): void {
  const missed = objectives.filter(({ status }) => status !== 'met')
  const failed = checks.filter(({ status }) => status !== 'pass')
  const isSlowMachine =
    missed.length === 0 &&
    failed.length === 1 &&
    failed.every(
      ({ name, status, reason }) =>
        name === 'load as planned' && status === 'unknown' && !/missing|shed|not planned/.test(reason),
    )
  assert.equal(
    verdict,
    isSlowMachine ? 'unknown' : 'pass',
    JSON.stringify({ drill, interruption, missed, failed }, null, 1),
  )
}
