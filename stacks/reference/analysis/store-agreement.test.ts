import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { agreementIn, type StoreAgreement } from './evidence.ts'
import { checkStoresAgree } from './store-agreement.ts'

/** The status if Redis differs only in an order that Postgres has lost. */
function statusWith(changes: Partial<StoreAgreement>): string | undefined {
  const record = goodRecord()
  const stackEvidence = agreementIn(record).map((agreement) =>
    agreement.store === 'redis' ? { ...agreement, differing: 1, orders: ['lost'], ...changes } : agreement,
  )
  const topology = record.runbook.topology as ReferenceTopology
  return checkStoresAgree(topology, { ...record, stackEvidence }, new Set(['lost']))[0]?.status
}

void test('lost orders explain a difference, but do not complete an unfinished comparison', () => {
  assert.equal(statusWith({}), 'pass')
  assert.equal(statusWith({ orders: ['other'] }), 'fail')
  assert.equal(statusWith({ unread: 'Redis of b was not read' }), 'unknown')
  assert.equal(statusWith({ regions: goodRecord().runbook.topology.regions.slice(1) }), 'unknown')
})
