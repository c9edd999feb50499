import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  assertRunbookRejected,
  partitionStep,
  healStep,
  problems,
  type RunbookParts,
} from '#test/fixtures/runbook-validation.ts'

void test('rejects a fault that is certain to expire before its heal step', () => {
  const text =
    /^book\.yaml:8:63: method\[1\]\.fault\.for: the fault lasts 15\.00 s, but its heal step \(method\[3\]\) is at least 60\.00 s later\. Make it longer, or omit "for" .*\.$/
  assertRunbookRejected({ method: ['hold: 10s', partitionStep(', for: 15s'), 'hold: 60s', healStep] }, text)
  assert.deepEqual(problems({ method: [partitionStep(', for: 61s'), 'hold: 60s', healStep] }), [])
  assert.deepEqual(problems({ method: [partitionStep(), 'hold: 60s', 'hold: 60m', healStep] }), [])
  // A wait may finish immediately, and a fault without a heal step may simply expire.
  assert.deepEqual(
    problems({ method: [partitionStep(', for: 15s'), 'wait-for: { event: steady, within: 60s }', healStep] }),
    [],
  )
  assert.deepEqual(problems({ method: [partitionStep(', for: 15s'), 'hold: 60s'] }), [])
})

void test('the time until a heal step includes parallel branches and the rollback', () => {
  const branches = (...all: readonly string[]): string =>
    `parallel:\n${all.map((each) => `      - ${each}`).join('\n')}`
  const many = (...all: readonly string[]): string =>
    all.map((each, at) => (at === 0 ? `- ${each}` : `          ${each}`)).join('\n')
  const list = (...all: readonly string[]): string => many(...all).replaceAll('\n          ', '\n        - ')
  const ends = /for: the fault lasts .*, but its heal step .* is at least (\d+\.\d+) s later/
  const check = (parts: RunbookParts): string => ends.exec(problems(parts)[0] ?? '')?.[1] ?? 'none'
  // The longer branch counts.
  assert.equal(check({ method: [partitionStep(', for: 25s'), branches('hold: 10s', 'hold: 30s'), healStep] }), '30.00')
  // Only the earlier steps of the heal step's own branch count.
  assert.equal(
    check({ method: [partitionStep(', for: 5s'), branches(list('hold: 10s', healStep), 'hold: 30s')] }),
    '10.00',
  )
  // The rest of the branch in which it is injected.
  assert.equal(
    check({ method: [branches(list('hold: 2s', partitionStep(', for: 5s'), 'hold: 8s'), 'hold: 1s'), healStep] }),
    '8.00',
  )
  // The other branch has at least 43 s left: 60 s, minus the 2 s hold and up to 15 s for injection.
  assert.equal(
    check({ method: [branches(list('hold: 2s', partitionStep(', for: 5s')), 'hold: 60s'), healStep] }),
    '43.00',
  )
  assert.equal(check({ method: [partitionStep(', for: 5s'), 'hold: 10s'], rollback: [healStep] }), '10.00')
})

void test('rejects a fault that could expire during an approval', () => {
  assertRunbookRejected(
    { method: [partitionStep(', for: 15m'), 'approve: Go on?', healStep] },
    /for: the fault lasts 900\.00 s and could expire during the approval at method\[1\], before its heal step \(method\[2\]\)\. To avoid this, omit "for".*\.$/,
  )
  assert.deepEqual(problems({ method: [partitionStep(), 'approve: Go on?', healStep] }), [])
})
