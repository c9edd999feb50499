// The table of patterns: what was not measured is never shown as a figure.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#measure/measure.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { figuresOf } from './bench/failover.ts'
import type { FinishedRun } from './bench/state.ts'
import { patternTable } from './compare-patterns.ts'

const good = figuresOf(measure(goodRecord()), 'folder')
const restoredIn = (restoredMs: number): FinishedRun => ({ ...good, verdict: 'pass', restoredMs })
const standbys = { cores: 0.25, memoryMb: 300 }

void test('a drill that never came back, or whose figure is unknown, is named beside the median, and not in it', () => {
  const stillOut: FinishedRun = { ...good, verdict: 'fail', restoredMs: null, stillOutMs: 20_000 }
  const unknown: FinishedRun = { ...good, verdict: 'unknown', restoredMs: null, unknown: { restoredMs: 'too few' } }
  const { screen, verdict } = patternTable([
    { pattern: 'pilot-light', standbys, runs: [restoredIn(3000), stillOut, restoredIn(5000)] },
    { pattern: 'active-passive', standbys, runs: [unknown] },
  ])
  assert.match(screen, /^RTO, restored +4\.00 s \(3\.00 s to 5\.00 s\), 1 still out +1 unknown$/m)
  assert.match(screen, /^needs the provisioner +yes +no$/m)
  assert.equal(verdict, 'fail')
})
