// Validation of the steps and faults that depend on the steering mode.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { assertRunbookRejected, problems } from '#test/fixtures/runbook-validation.ts'
import { unsupportedInStep } from './capabilities.ts'

const shift = 'shift-traffic: { from: region of primary, percent: 50, to: standby }'

void test('accepts roles, rolling drains and an undrain in the rollback', () => {
  const method = [shift, 'drain: a', 'drain: b', 'undrain: a', 'drain: c', 'hold: 9s']
  assert.deepEqual(problems({ objectives: '{ rto: 5s }', method, rollback: ['undrain: c'] }), [])
})

void test('rejects an invalid traffic step or target with one error', () => {
  for (const [expected, ...method] of [
    [/one of a, b, c, found "x"/, 'drain: x'],
    [/one of a, b, c, found "na"/, 'shift-traffic: { from: a, percent: 5, to: na }'],
    [/from a to itself/, 'shift-traffic: { from: a, percent: 5, to: a }'],
    [/b has been evacuated/, 'drain: b', 'shift-traffic: { from: a, percent: 5, to: b }'],
    [/percent.*100/, 'shift-traffic: { from: a, percent: 101 }'],
    [/draining c would leave no region/, 'drain: a', 'drain: b', 'drain: c'],
    [/steering/, 'fault: { id: f, kind: health-check-blind, target: router.a }'],
  ] as const)
    assertRunbookRejected({ method }, expected)
})

void test('DNS refuses a percentage that its client groups cannot represent', () => {
  const method = ['shift-traffic: { from: a, percent: 2 }']
  assert.match(problems({ method }, ['topology.steering=dns']).join(), /exactly 2% of 20 client groups/)
  assert.deepEqual(problems({ method }, ['topology.steering={ mode: dns, groups: 50 }']), [])
})

void test('a step that the steering mode lacks is rejected unless it is optional', () => {
  const anycast = ['topology.steering=anycast']
  for (const step of [shift, 'fault: { id: f, kind: dns-fail, target: dns.primary }']) {
    assert.match(problems({ method: [step] }, anycast).join('\n'), /^.* requires steering: .* has anycast\b.*$/)
    assert.deepEqual(problems({ method: [`${step}\n    optional: true`, 'drain: a'] }, anycast), [])
  }
  assert.match(unsupportedInStep(plainTopology, { drain: 'home' })?.message ?? '', /this topology has none/)
})
