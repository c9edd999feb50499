// Distinguishes lost attachments from those that may still replicate.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test, type TestContext } from 'node:test'
import { findAttachmentsRequest } from '#services/shared/reference/attachments.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { ordersDataSet } from '#test/fixtures/reference-layouts.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import { ObjectReads } from './object-reads.ts'
import { RegionPostgres } from './region-postgres.ts'

const [kept, other] = [randomUUID(), randomUUID()]
const live = [a, b, c]

interface Scenario {
  /** Regions that have the attachment of `other`. All regions have the attachment of `kept`. */
  readonly presentIn: readonly Region[]
  readonly hasRow?: boolean
  /** Replication lag reported by region a. */
  readonly behindMs?: number
  /** The store in b has not caught up with its peers since it started. */
  readonly isFilling?: boolean
  readonly withinMs?: number
}

async function readIn(context: TestContext, scenario: Scenario) {
  const { presentIn, hasRow = true, behindMs = 0, isFilling = false, withinMs = 0 } = scenario
  const rows = (hasRow ? [kept, other] : [kept]).map((orderId) => ({ orderId, epoch: 1, sha256: '0'.repeat(64) }))
  context.mock.method(RegionPostgres.prototype, 'query', async () => rows)
  const control = async (host: string, { body }: { body?: unknown }): Promise<unknown> => {
    const isOf = (region: Region): boolean => host === `objects.${region}`
    const caughtUpWith = isFilling && isOf(b) ? [] : live.filter((region) => !isOf(region))
    if (body === undefined) return { behindMs: { b: isOf(a) ? behindMs : 0 }, caughtUpWith }
    return findAttachmentsRequest.parse(body).wanted.filter(({ orderId }) => orderId === kept || presentIn.some(isOf))
  }
  const topology = { ...standardLayout, attachments: true }
  const view = { world: { gateway: { control } }, dataSet: ordersDataSet, topology } as unknown as DataSetView
  const common = { view, primary: a, live, signal: new AbortController().signal }
  const note = (text: string): void => assert.fail(`unexpected wait: ${text}`)
  const reads = new ObjectReads()
  const { held } = await reads.read(
    { ...common, awaitedIds: [kept, other], otherIds: [], withinMs },
    withinMs > 0 ? note : () => {},
  )
  assert.ok(live.every((region) => held.get(region)?.writeIds.has(kept)))
  const times = { retryTimeoutMs: 0, settleWithinMs: 0 }
  const { differences } = await reads.compare({ ...common, ...times, acceptedLossEpoch: 0, note }, null)
  return { lostIn: live.filter((region) => held.get(region)?.writeIds.has(other) === false), differences }
}

void test('an attachment missing everywhere is lost immediately despite lag, and is not a difference', async (context) => {
  const read = await readIn(context, { presentIn: [], behindMs: 900, withinMs: 30_000 })
  assert.deepEqual(read, { lostIn: live, differences: [] })
})

void test('an attachment missing in one region may still arrive while replication lags', async (context) => {
  await assert.rejects(readIn(context, { presentIn: [a, c], behindMs: 900 }), /1 attachments .* may still arrive/)
})

void test('an attachment missing in a wiped store may still arrive, even if peers report no lag', async (context) => {
  await assert.rejects(readIn(context, { presentIn: [a, c], isFilling: true }), /may still arrive/)
})

void test('without lag, an attachment missing in one region is both lost and a difference', async (context) => {
  const differences = [`the attachment of order ${other}: missing or damaged in b`]
  assert.deepEqual(await readIn(context, { presentIn: [a, c] }), { lostIn: [b], differences })
})

void test('an object without a row is lost, though every store has it', async (context) => {
  assert.deepEqual(await readIn(context, { presentIn: live, hasRow: false }), { lostIn: live, differences: [] })
})
