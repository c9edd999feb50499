import assert from 'node:assert/strict'
import { test } from 'node:test'
import { trackStepStatus } from '#run/steps/step-status.ts'
import { goodOperations, goodRecord, goodSamples, ns, toNumberedOperations } from '#test/fixtures/histories.ts'
import { na } from '#test/fixtures/layouts.ts'
import { describeStep } from './live-line.ts'

// In the fixtures, all operations fail from 5 s to 6 s. Here, writes also hang from 8 s on, while reads succeed.
const history = goodOperations().filter(({ kind, doneMs }) => kind === 'read' || doneMs <= 8000)

for (const [second, step, reachable, primaries, expected] of [
  [4, { hold: 10_000 }, [na], ['db1'], '8 s left | 100 % succeed | note | primary db1'],
  [7, { hold: 1000 }, [na], ['db1', 'db2'], '0 s left | 66.6 % succeed | note | primaries db1, db2'],
  [10, {}, [na], [], 'no write for 2 s | note'],
  [20, {}, [], ['db2'], 'note | primary db2'],
] as const)
  void test(`shows "${expected}" at ${second} s`, (context) => {
    const now = context.mock.method(performance, 'now', () => 0)
    const operations = toNumberedOperations(history.filter(({ doneMs }) => doneMs <= second * 1000))
    const readStatus = trackStepStatus(
      step,
      'step 1/2',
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
      (areas) => areas,
    )
    now.mock.mockImplementation(() => 2000)
    assert.equal(describeStep('Hold', 'note', readStatus()).join(' | '), `step 1/2 | Hold | ${expected}`)
  })
