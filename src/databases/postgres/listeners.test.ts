import assert from 'node:assert/strict'
import { test } from 'node:test'
import { classifyProcess, type Sample } from './listeners.ts'

/** The samples of one idle period. A null count is a process that runs. */
const idle = (since: string, ...counts: (number | null)[]): Sample[] =>
  counts.map((count) => [1, since, count === null ? null : String(count)])

test('a process that wakes for each notification listens, even if it must wait for a CPU', () => {
  assert.equal(classifyProcess(idle('a', 5, 6, 7, 8)), 'subscription')
  assert.equal(classifyProcess(idle('a', 5, null, null, 6, null, 7, 8)), 'subscription')
})

test('a process that sleeps through one notification does not listen', () => {
  assert.equal(classifyProcess(idle('a', 5, 6, 6)), null)
})

test('the statements of a busy session do not count as wakeups', () => {
  const samples = [...idle('a', 5, null), ...idle('b', 6, null), ...idle('c', 7, null), ...idle('d', 8)]
  assert.equal(classifyProcess(samples), 'possible subscription')
})
