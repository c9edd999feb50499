// Validation of steps and limits that would have no effect.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { powerLossStepYaml, problems, assertRunbookRejected } from '#test/fixtures/runbook-validation.ts'

void test('rejects faults that can have no effect', () => {
  const cutOff = (target: string, more = ''): string => `fault: { id: f, kind: partition, target: '${target}'${more} }`
  assertRunbookRejected({ method: [cutOff('na|eu')] }, /expected a region on one side at least/)
  assertRunbookRejected(
    { method: [cutOff('region a', ', flap: { down: 30s, up: 1s }, for: 12s')] },
    /expected more than flap\.down/,
  )
  assertRunbookRejected(
    { method: ['fault: { id: f, kind: dns-fail, target: dns.a }'] },
    /dns-fail requires steering: dns, but this topology has glb/,
  )
})

void test('a fault in a parallel branch can satisfy a wait', () => {
  const branches = (last: string): string =>
    `parallel:\n      - - hold: 5s\n        - ${powerLossStepYaml('a')}\n      - ${last}`
  assert.deepEqual(problems({ method: [branches('wait-for: { event: failover-complete, within: 30s }')] }), [])
})

void test('rejects limits above the maximum duration or operation count of the drill', () => {
  const method = [powerLossStepYaml('a'), 'hold: 10s', 'heal: a', 'action: failback']
  assertRunbookRejected(
    { objectives: '{ longest-gap: 24h }', method },
    /is longer than this drill can last\. Use at most /,
  )
  assertRunbookRejected(
    { objectives: '{ failback-failed: 1000000000000 }', method },
    /this drill has fewer than \d+ operations\. Use at most \d+/,
  )
  assertRunbookRejected(
    { method: ['hold: 10s\n    expect: { failed: 1000000000 }'] },
    /this drill has fewer than 1000000000 operations/,
  )
  assert.deepEqual(problems({ objectives: '{ rpo: 10s, longest-gap: 30s, failback-failed: 100 }', method }), [])
})

void test('rejects a limit on acks before any fault, which would disable the checks of the recovery', () => {
  const hold = 'hold: 9s\n    expect: { acked: 2000 }'
  assertRunbookRejected({ method: [hold, powerLossStepYaml('a')] }, /nothing stops writes before this hold/)
  assert.deepEqual(problems({ method: [powerLossStepYaml('a'), hold] }), [])
})
