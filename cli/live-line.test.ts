import assert from 'node:assert/strict'
import { test } from 'node:test'
import { trackStepStatus } from '#harness/drill/step-status.ts'
import { goodOperations, goodSamples, toNumberedOperations } from '#test/fixtures/histories.ts'
import { na } from '#test/fixtures/layouts.ts'
import { showLiveLine } from './live-line.ts'

// In the fixtures, all operations fail from 5 s to 6 s, and then region b is primary.
for (const [second, step, reachable, expected] of [
  [4, { hold: 10_000 }, [na], 'Step | 8 s left | primary a | success 100% | p99 50 ms'],
  [5, {}, [na], 'Step | primary - | success 100% | p99 50 ms'],
  [7, { hold: 1000 }, [na], 'Step | 0 s left | primary b | success 67.7% | p99 50 ms'],
  [20, {}, [], 'Step | primary b | success - | p99 -'],
] as const)
  void test(`shows "${expected}" at ${second} s, and restores the title when the step ends`, (context) => {
    context.mock.timers.enable({ apis: ['setInterval'] })
    const now = context.mock.method(performance, 'now', () => 0)
    const operations = toNumberedOperations(goodOperations().filter(({ doneMs }) => doneMs <= second * 1000))
    const readStatus = trackStepStatus(
      step,
      {
        operations: [...operations],
        endedSince: (ns) => operations.filter(({ doneNs }) => BigInt(doneNs) >= ns),
        areasRead: () => reachable,
      },
      () =>
        goodSamples()
          .slice(0, second + 1)
          .at(-1),
    )
    const titles: string[] = []
    {
      using _line = showLiveLine('Step', readStatus, (title) => void titles.push(title))
      now.mock.mockImplementation(() => 2000)
      context.mock.timers.tick(500)
    }
    context.mock.timers.tick(5000)
    assert.deepEqual(titles, [expected, 'Step'])
  })
