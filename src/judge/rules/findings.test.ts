import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ns } from '#test/fixtures/histories.ts'
import { plainRecord } from '#test/fixtures/plain-histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { resultOf } from '#schema/journal/rules.ts'
import type { DrillRecord } from '../measure/record.ts'

const clean = plainRecord(() => 'db1')

function messagesOf(id: string, record: DrillRecord, runbook: Partial<DrillRecord['runbook']> = {}): string {
  const { status, reason } = resultOf(measure({ ...record, runbook: { ...record.runbook, ...runbook } }), id)
  return status === 'warning' ? reason : ''
}

void test('a skipped fault is a finding, and its heal is not', () => {
  const step = { at: 'method[9]', fromNs: ns(1), toNs: ns(1), failed: null, action: null, skipped: 'unsupported' }
  const steps = [...clean.steps, ...['fault', 'heal', 'wait-for'].map((kind) => ({ ...step, kind, title: kind }))]
  assert.equal(messagesOf('skipped-steps', { ...clean, steps }), 'The step "fault" was skipped.')
})

void test('a fault that matched no traffic is more than a finding', () => {
  for (const [matchedPackets, status] of [
    [0, 'unknown'],
    [1, 'pass'],
  ] as const) {
    const { rules } = measure({ ...clean, faults: clean.faults.map((fault) => ({ ...fault, matchedPackets })) })
    assert.partialDeepStrictEqual(rules, [{ id: 'fault-tested', status }])
  }
})
