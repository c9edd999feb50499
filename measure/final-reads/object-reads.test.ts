// When an attachment that is not found is lost, and when nobody knows yet.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test, type TestContext } from 'node:test'
import { findRequest } from '#protocol/attachments.ts'
import { standardLayout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { a, b, c, ordersDataSet } from '#test/fixtures/layouts.ts'
import type { EntityStores } from './entity.ts'
import { ObjectReads } from './object-reads.ts'
import { RegionPostgres } from './region-postgres.ts'

const [kept, other] = [randomUUID(), randomUUID()]
const live = [a, b, c]

interface Scene {
  /** Those whose store has the attachment of `other`. All have that of `kept`. */
  readonly thereIn: readonly Region[]
  readonly hasRow?: boolean
  /** Of region a. */
  readonly behindMs?: number
  /** The store of b has not read the others' logs to their end since it started. */
  readonly isFilling?: boolean
  readonly withinMs?: number
}

async function readIn(context: TestContext, scene: Scene) {
  const { thereIn, hasRow = true, behindMs = 0, isFilling = false, withinMs = 0 } = scene
  const rows = (hasRow ? [kept, other] : [kept]).map((orderId) => ({ orderId, epoch: 1, sha256: '0'.repeat(64) }))
  context.mock.method(RegionPostgres.prototype, 'ask', async () => rows)
  const control = async (host: string, { body }: { body?: unknown }): Promise<unknown> => {
    const isOf = (region: Region): boolean => host === `objects.${region}`
    const caughtUpWith = isFilling && isOf(b) ? [] : live.filter((region) => !isOf(region))
    if (body === undefined) return { behindMs: { b: isOf(a) ? behindMs : 0 }, caughtUpWith }
    return findRequest.parse(body).wanted.filter(({ orderId }) => orderId === kept || thereIn.some(isOf))
  }
  const topology = { ...standardLayout, attachments: true }
  const world = { gateway: { control }, dataSet: ordersDataSet, topology } as unknown as EntityStores
  const common = { world, primary: a, live, signal: new AbortController().signal }
  const note = (text: string): void => assert.fail(`expected no waiting, saw ${text}`)
  const reads = new ObjectReads()
  const { held } = await reads.read(
    { ...common, awaitedIds: [kept, other], otherIds: [], withinMs },
    withinMs > 0 ? note : () => {},
  )
  assert.ok(live.every((region) => held.get(region)?.writeIds.has(kept)))
  const times = { answerWithinMs: 0, settleWithinMs: 0 }
  const { differences } = await reads.compare({ ...common, ...times, givenUpBelow: 0, note }, null)
  return { lostIn: live.filter((region) => held.get(region)?.writeIds.has(other) === false), differences }
}

void test('what no region has is lost at once, though a store is behind, and is no disagreement', async (context) => {
  const read = await readIn(context, { thereIn: [], behindMs: 900, withinMs: 30_000 })
  assert.deepEqual(read, { lostIn: live, differences: [] })
})

void test('what one region lacks while a store is behind may still come', async (context) => {
  await assert.rejects(readIn(context, { thereIn: [a, c], behindMs: 900 }), /1 attachments .* may still come/)
})

void test('so may what an emptied store lacks, though the others remember it as up to date', async (context) => {
  await assert.rejects(readIn(context, { thereIn: [a, c], isFilling: true }), /may still come/)
})

void test('what one region lacks while nobody is behind is lost there, and a disagreement', async (context) => {
  const differences = [`the attachment of order ${other}: missing or damaged in b`]
  assert.deepEqual(await readIn(context, { thereIn: [a, c] }), { lostIn: [b], differences })
})

void test('an object without a row is lost, though every store has it', async (context) => {
  assert.deepEqual(await readIn(context, { thereIn: live, hasRow: false }), { lostIn: live, differences: [] })
})
