import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { renderText } from './render.ts'
import { resultOfDrills } from './stored-drills.ts'

const good = measure(goodRecord())
const resultOf = (...drills: Journal[]) => resultOfDrills([{ name: 'a-drill', drills, changed: [] }])

function withRto(changes: Partial<Journal['rto']>, startedAt = good.startedAt): Journal {
  const range = changes.restoredMs ? { lowMs: changes.restoredMs, highMs: changes.restoredMs } : null
  return { ...good, startedAt, rto: { ...good.rto, restoredRange: range, ...changes } }
}

test('stored drills have a mean time to recovery, and are listed chronologically', () => {
  const result = resultOf(withRto({ restoredMs: 4000 }, '2099-01-01T00:00:00Z'), withRto({ restoredMs: 1000 }))
  assert.match(renderText(result), /MTTR 2\.50 s \(mean of 2\)\. Latest RTOs, oldest first: 1\.00 s, 4\.00 s/)
})

test('a drill that never recovered makes the MTTR a lower bound', () => {
  const result = resultOf(withRto({ restoredMs: 1000 }), withRto({ restoredMs: null, ongoingOutageMs: 9000 }))
  assert.match(renderText(result), /MTTR at least 5\.00 s .*1\.00 s, not recovered/)
})

test('drills of different runbooks, stacks or layouts are separate variants', () => {
  const { series } = resultOf(
    good,
    { ...good, runbook: 'other' },
    { ...good, stack: { ...good.stack, label: 'pilot-light' } },
    { ...good, topology: { ...good.topology, regions: good.topology.regions.slice(0, 2) } },
  )
  assert.deepEqual(
    series.map(({ variant }) => variant),
    ['(active-passive)', '(other, active-passive)', '(pilot-light)', '(active-passive in a, b)'].map(
      (system) => `a-drill ${system}`,
    ),
  )
})
