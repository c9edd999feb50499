import assert from 'node:assert/strict'
import { test } from 'node:test'
import { worstStatus } from '#schema/journal/rules.ts'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import { agreementIn, type StoreAgreement } from './evidence.ts'
import { referenceRules } from './rules.ts'

/** The status if Redis differs only in an order that Postgres has lost. */
function statusWith(changes: Partial<StoreAgreement>): string {
  const good = goodRecord()
  const stackEvidence = agreementIn(good).map((agreement) =>
    agreement.store === 'redis' ? { ...agreement, differing: 1, orders: ['lost'], ...changes } : agreement,
  )
  const topology = { ...good.runbook.topology, commit: 'async' }
  const input = { topology, record: { ...good, stackEvidence }, losses: [], lostMarkers: [{ id: 'lost' }] }
  const outcomes = referenceRules.find(({ id }) => id === 'stores-agree')!.judge(input as never)
  return worstStatus([outcomes].flat().map(({ status }) => status))
}

void test('lost orders explain a difference, but do not complete an unfinished comparison', () => {
  assert.equal(statusWith({}), 'pass')
  assert.equal(statusWith({ orders: ['other'] }), 'fail')
  assert.equal(statusWith({ unread: 'Redis of b was not read' }), 'unknown')
  assert.equal(statusWith({ regions: goodRecord().runbook.topology.regions.slice(1) }), 'unknown')
})
