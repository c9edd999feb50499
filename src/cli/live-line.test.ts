import assert from 'node:assert/strict'
import { test } from 'node:test'
import { trackStepStatus } from '#harness/drill/steps/step-status.ts'
import { goodOperations, goodRecord, goodSamples, ns, toNumberedOperations } from '#test/fixtures/histories.ts'
import { na } from '#test/fixtures/layouts.ts'
import { showLiveLine } from './live-line.ts'

// In the fixtures, all operations fail from 5 s to 6 s. Here, writes also hang from 8 s on, while reads succeed.
const history = goodOperations().filter(({ kind, doneMs }) => kind === 'read' || doneMs <= 8000)

for (const [second, step, reachable, primaries, expected] of [
  [4, { hold: 10_000 }, [na], ['db1'], 'Step | 8 s left | primary db1 | success 100% | p99 50 ms'],
  [7, { hold: 1000 }, [na], ['db1', 'db2'], 'Step | 0 s left | primaries db1, db2 | success 66.6% | p99 50 ms'],
  [10, {}, [na], [], 'Step | primary - | no write acknowledged for 2 s'],
  [20, {}, [], ['db2'], 'Step | primary db2 | success - | p99 -'],
] as const)
  void test(`shows "${expected}" at ${second} s, and restores the title when the step ends`, (context) => {
    context.mock.timers.enable({ apis: ['setInterval'] })
    const now = context.mock.method(performance, 'now', () => 0)
    const operations = toNumberedOperations(history.filter(({ doneMs }) => doneMs <= second * 1000))
    const readStatus = trackStepStatus(
      step,
      {
        operations: [...operations],
        endedSince: (fromNs) => operations.filter(({ doneNs }) => BigInt(doneNs) >= fromNs),
        areasRead: () => reachable,
        readAgoMs: () => 0,
        readers: new Map(),
        runbook: goodRecord().runbook,
        fromNs: 0n,
      },
      { estimate: () => BigInt(ns(second * 1000)) },
      () => ({
        ...goodSamples()[0]!,
        members: primaries.map((service) => ({ service, region: 'a', role: 'primary' })),
      }),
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
