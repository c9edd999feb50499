import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Visitors } from './visitors.ts'

test('waves grow while the app answers quickly, and shrink when it does not', async (context) => {
  let nowMs = 0
  context.mock.method(performance, 'now', () => nowMs)
  const visitors = new Visitors(8)
  const counts: number[] = []
  for (const tookMs of [50, 50, 50, 50, 700, 1500, 1500, 1500, 1500]) {
    await visitors.sendWave(['/'], async () => (nowMs += tookMs))
    counts.push(visitors.count)
  }
  assert.deepEqual(counts, [2, 4, 8, 8, 8, 4, 2, 1, 1])
})
