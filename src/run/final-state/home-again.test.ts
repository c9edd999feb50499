import assert from 'node:assert/strict'
import { test } from 'node:test'
import { referenceRunbookSchema } from '#test/fixtures/reference-runbook.ts'
import type { ExecutedStep } from '#judge/measure/record.ts'
import { expectsHomePrimary } from './home-again.ts'

const outage = { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }
const loaded = referenceRunbookSchema.parse({
  title: 'Home twice',
  topology: { pattern: 'active-passive' },
  load: { rate: '10/s' },
  'steady-state-hypothesis': { 'success-rate': '>= 95%', p99: '<= 3s' },
  method: [{ action: 'failback' }, outage, { action: 'failback' }, { hold: '5s' }],
})

function taken(...failed: readonly (string | null)[]): ExecutedStep[] {
  return failed.map((why, index) => ({
    at: `method[${index}]`,
    title: '',
    kind: '',
    fromNs: `${index}`,
    toNs: `${index + 1}`,
    failed: why,
    action: index === 1 || index === 3 ? null : 'failback',
  }))
}

void test('expects the home region after a successful failback, unless a fault follows', () => {
  assert.equal(expectsHomePrimary(loaded, []), false)
  assert.equal(expectsHomePrimary(loaded, taken(null)), true)
  assert.equal(expectsHomePrimary(loaded, taken(null, null)), false)
  assert.equal(expectsHomePrimary(loaded, taken(null, null, null, null)), true)
})

void test('does not expect the home region after a rejected failback', () => {
  assert.equal(expectsHomePrimary(loaded, taken('the controllers refused')), false)
  assert.equal(expectsHomePrimary(loaded, taken(null, null, 'the controllers refused')), false)
})
