// Times with their doubt: which of two is worse, and what doubt is added to them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { write } from '#test/fixtures/histories.ts'
import type { ClientOperation } from '#measure/history.ts'
import { Service } from '#measure/service.ts'
import { judgeTiming, measured, moreOrLess, orLess, stillOut, unknownTiming, worstOf } from './timing.ts'

void test('of two equal times the one in more doubt is worse, in whatever order, also where they differ by rounding', () => {
  const [sure, unsure] = [measured(0.3, 0.2, 0.4), measured(0.1 + 0.2, 0, 0.6)]
  assert.equal(worstOf([sure, unsure]), unsure)
  assert.equal(worstOf([unsure, sure]), unsure)
  assert.equal(worstOf([unsure, measured(0.31)])?.ms, 0.31)
  assert.equal(worstOf([measured(9), stillOut(1), unknownTiming('x')])?.unknown, 'x')
})

void test('what the measuring may have added is taken from the lower end, never below zero; the upper end stays or is later', () => {
  assert.deepEqual(orLess(measured(100, 80, 120), 30), measured(100, 50, 120))
  assert.deepEqual(moreOrLess(measured(100, 80, 120), 90), measured(100, 0, 210))
  assert.deepEqual(orLess(unknownTiming('x'), 30), unknownTiming('x'))
  for (const each of [orLess, moreOrLess]) assert.deepEqual(each(stillOut(100), 30), stillOut(70))
})

void test('a demand within the doubt is neither met nor missed', () => {
  const timing = moreOrLess(measured(100), 10)
  assert.deepEqual(
    [89, 90, 109, 110].map((demanded) => judgeTiming(timing, demanded)),
    ['missed', 'unknown', 'unknown', 'met'],
  )
})

void test('service is back by when the next operation was started, not by when it was intended', () => {
  const thresholds = { successRate: 0.9, p99Ms: 500 }
  const at = (ms: number): ClientOperation => write(ms, ms + 10, 1, { writeId: `${ms}` })
  const operations = [100, 200, 300, 400, 500, 600]
    .map(at)
    .map((each): ClientOperation =>
      each.intendedMs === 100 ? { ...each, outcome: 'failed' } : { ...each, startedMs: each.intendedMs + 60 },
    )
  const [stretch] = new Service(operations, thresholds).see(0, 10_000).stretches
  assert.deepEqual([stretch?.fromMs, stretch?.byMs], [100, 260])
})
