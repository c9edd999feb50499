// Settings and checks for short drills of a lost or partitioned region.
import assert from 'node:assert/strict'
import type { Journal } from '#schema/journal/journal.ts'

/** Arguments for `--set`. */
export const shortDrill: readonly string[] = [
  // A rate that two slow CPUs can sustain.
  'load.rate=30/s',
  'load.sample=100',
  'steady-state-hypothesis.p99=<= 2s',
  'objectives={ rpo: 0s }',
  'method[4].hold=5s',
]

/** Makes step `index` cut the region off instead of powering it down, which saves the 20 s that its restart takes. */
export const partitionAt = (index: number): string => `method[${index}].fault.kind=partition`

/** Asserts that writes resumed within `limitMs` of the fault. Choose about ten times the typical RTO, so that a slow machine passes. */
export function assertRto({ rto, drill }: Pick<Journal, 'rto' | 'drill'>, limitMs: number): void {
  const { firstWriteMs } = rto
  assert.ok(
    firstWriteMs !== null && firstWriteMs <= limitMs,
    `${drill}: first write after ${firstWriteMs} ms, limit ${limitMs} ms`,
  )
}
