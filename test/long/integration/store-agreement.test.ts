// Tests the comparison of stores across regions, by planting differences in real Postgres, Redis and Kafka servers.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { after, before, beforeEach, describe, test } from 'node:test'
import { Redis } from 'ioredis'
import {
  type Baseline,
  type FinalReadOptions,
  FinalStores,
  readBaseline,
} from '#shipped-stacks/reference/final-reads/final-reads.ts'
import type { DataSetView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { findOrphanedProjections } from '#shipped-stacks/reference/final-reads/redis-reads.ts'
import type { StoreAgreement } from '#shipped-stacks/reference/analysis/evidence.ts'
import { partitionOf } from '#services/shared/reference/bus.ts'
import { standardLayout, valueForSite } from '#schema/topology/layout.ts'
import { ordersTopic, redisKeys } from '#services/shared/reference/order.ts'
import { eventHeaders } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import { messageOf } from '#util/errors.ts'
import { keyPrefixOf } from '#util/keys.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { ordersDataSet } from '#test/fixtures/reference-layouts.ts'
import { eventOf, KafkaContainer, PostgresContainer, RedisContainer } from '#test/rigs/bus-rig.ts'
import { fakeSecrets } from '#test/fixtures/fake-world.ts'

type TwoOf<Box> = Readonly<Record<Region, Box>>

const createdAt = '2026-01-01T00:00:00.000Z'
const onlyC = 'region c is down: none of its containers is running'
const present = new Set(['a', 'b'])

function projected(id: string, quantity = 1): string {
  const order = { customer: 'Ada', item: 'lamp', quantity, id, region: 'a', epoch: 1, createdAt }
  return JSON.stringify(order)
}

describe('the stores of two regions', () => {
  let postgres: TwoOf<PostgresContainer>
  let redis: TwoOf<RedisContainer>
  let kafka: TwoOf<KafkaContainer>
  let raw: TwoOf<Redis>
  let view: DataSetView
  let baseline: Baseline
  let ids: string[]
  const both = [a, b]

  before(async () => {
    const [pa, pb, ra, rb, ka, kb] = await Promise.all([
      PostgresContainer.run(),
      PostgresContainer.run(),
      RedisContainer.run(),
      RedisContainer.run(),
      KafkaContainer.run(),
      KafkaContainer.run(),
    ])
    postgres = { [a]: pa, [b]: pb }
    redis = { [a]: ra, [b]: rb }
    kafka = { [a]: ka, [b]: kb }
    raw = { [a]: new Redis({ port: ra.port }), [b]: new Redis({ port: rb.port }) }
    const portOf = (host: string): number => {
      const [service, region] = host.split('.') as ['postgres' | 'redis' | 'kafka', Region]
      assert.ok(present.has(region), `${host} is not there`)
      return valueForSite({ postgres, redis, kafka }[service], region).port
    }
    const control = async () => ({ reached: true })
    view = {
      world: {
        gateway: {
          control,
          forward: async (host: string) => ({ port: portOf(host), close: async () => {} }),
        },
        secrets: fakeSecrets,
        topology: standardLayout,
      },
      control,
      topology: standardLayout,
      dataSet: ordersDataSet,
    } as unknown as DataSetView
  })

  after(async () => {
    for (const client of Object.values(raw ?? {})) client.disconnect()
    const boxes = [postgres, redis, kafka].flatMap((two) => (two === undefined ? [] : Object.values(two)))
    await Promise.all(boxes.map((box) => box[Symbol.asyncDispose]()))
  })

  async function sql(region: Region, text: string): Promise<void> {
    await valueForSite(postgres, region).sql(`SET synchronous_commit = local; ${text}`)
  }

  async function store(region: Region, orderIds: readonly string[]): Promise<void> {
    const rows = orderIds.map(
      (id) => `('${id}', '${keyPrefixOf('drill')}${id}', 'Ada', 'lamp', 1, 'a', 1, '${createdAt}', '${createdAt}')`,
    )
    await sql(region, `INSERT INTO orders VALUES ${rows.join(', ')}`)
  }

  async function project(region: Region, orderIds: readonly string[]): Promise<void> {
    const pipeline = valueForSite(raw, region).pipeline()
    for (const id of orderIds)
      pipeline.hset(redisKeys.projection(id), 'order', projected(id), 'event', id, 'applied', '1')
    await pipeline.exec()
  }

  beforeEach(async () => {
    ids = Array.from({ length: 300 }, () => randomUUID()).toSorted()
    for (const region of both) {
      await sql(region, `TRUNCATE orders, outbox; UPDATE firedrill.epoch SET taken_at = '${createdAt}'`)
      await store(region, ids)
      await valueForSite(raw, region).flushall()
      await project(region, ids)
    }
    await Promise.all(both.map((region) => valueForSite(kafka, region).publish(a, 1, ['before'], { atATime: 1 })))
    baseline = await readBaseline({ ...view, topology: { ...view.topology, regions: [...both] } }, a)
    for (const region of both) await valueForSite(kafka, region).publish(a, 1, ids, { atATime: 300 })
  })

  function finalStores(changes: Partial<FinalReadOptions> = {}): FinalStores {
    return new FinalStores({
      view,
      drill: 'drill',
      primary: a,
      live: both,
      baseline,
      acceptedLossEpoch: 0,
      ackedIds: ids,
      withinMs: 300,
      signal: new AbortController().signal,
      settleWithinMs: 300,
      failureOf: async (error) => ({ reason: messageOf(error), isSystemAtFault: true }),
      ...changes,
    })
  }

  async function compared(
    unstoredBefore: ReadonlySet<string> = new Set(),
    acceptedLossEpoch = 0,
  ): Promise<Record<StoreAgreement['store'], StoreAgreement>> {
    await using stores = finalStores({
      baseline: { ...baseline, orphans: unstoredBefore },
      acceptedLossEpoch,
    })
    const reads = await stores.read(() => {})
    assert.equal(reads.primary?.keys.size, (await valueForSite(postgres, a).sql('SELECT 1 FROM orders')).length)
    const agreement = await stores.compare(() => {})
    return Object.fromEntries(agreement.map((comparison) => [comparison.store, comparison])) as Awaited<
      ReturnType<typeof compared>
    >
  }

  function found(agreement: StoreAgreement): readonly string[] {
    assert.deepEqual(agreement.regions, both)
    assert.equal(agreement.unread, onlyC)
    assert.equal(agreement.differing, agreement.differences.length)
    return agreement.differences
  }

  const at = (index: number): string => ids[index] ?? ''

  test('agree if they are equal, even with a resent event', async () => {
    await valueForSite(kafka, b).publish(a, 2, ['before'])
    const { postgres, kafka: events, redis } = await compared()
    assert.deepEqual([found(postgres), found(events), found(redis)], [[], [], []])
    assert.deepEqual([postgres.rows, events.rows, redis.rows], [301, 301, 300])
  })

  test('changed, missing and extra rows are reported', async () => {
    await sql(b, `UPDATE orders SET touched_at = '2026-01-02Z' WHERE id = '${at(3)}'`)
    await sql(b, `DELETE FROM orders WHERE id = '${at(5)}'`)
    const extra = 'ffffffff-ffff-4fff-bfff-ffffffffffff'
    await store(b, [extra])
    await sql(
      a,
      `INSERT INTO outbox (seq, event_id, order_id, payload, epoch) VALUES (9, '${extra}', '${extra}', '{}', 1)`,
    )
    const [changed, missing, tooMany, event, ...more] = found((await compared()).postgres)
    assert.match(
      changed ?? '',
      new RegExp(`^orders ${at(3)}: touched_at is "2026-01-01.* in a and "2026-01-02.* in b$`),
    )
    assert.equal(missing, `orders ${at(5)}: missing in b, present in a`)
    assert.equal(tooMany, `orders ${extra}: missing in a, present in b`)
    assert.equal(event, 'outbox 9: missing in b, present in a')
    assert.deepEqual(more, [])
  })

  test('wrong, missing and orphaned projections are reported', async () => {
    await valueForSite(raw, b).hset(redisKeys.projection(at(7)), 'order', projected(at(8)))
    await valueForSite(raw, b).hset(redisKeys.projection(at(9)), 'order', projected(at(9), 5))
    await valueForSite(raw, a).del(redisKeys.projection(at(11)))
    const stranger = randomUUID()
    await valueForSite(raw, b).hset(redisKeys.projection(stranger), 'order', projected(stranger))
    await valueForSite(raw, a).hset(redisKeys.projection('no id'), 'order', projected(at(1)))
    const sentences = found((await compared()).redis).toSorted()
    assert.deepEqual(
      sentences,
      [
        `order ${at(7)}: id is "${at(8)}" in Redis of b, "${at(7)}" in Postgres of a`,
        `order ${at(9)}: quantity is 5 in Redis of b, 1 in Postgres of a`,
        `order ${at(11)}: missing in Redis of a, present in Postgres of a`,
        `order ${stranger}: missing in Postgres of a, present in Redis of b`,
        'order no id: missing in Postgres of a, present in Redis of a',
      ].toSorted(),
    )
  })

  test('writes lost by earlier drills are ignored, but writes lost by this drill are reported', async () => {
    const stranger = randomUUID()
    await valueForSite(raw, b).hset(redisKeys.projection(stranger), 'order', projected(stranger))
    const before = await findOrphanedProjections(view, a, both)
    assert.deepEqual([...before], [stranger])
    await valueForSite(raw, b).del(redisKeys.projection(at(4)))
    const missing = `order ${at(4)}: missing in Redis of b, present in Postgres of a`
    assert.deepEqual(found((await compared(before)).redis), [missing])
    const lost = `order ${stranger}: missing in Postgres of a, present in Redis of b`
    assert.deepEqual(found((await compared(new Set([at(4)]))).redis).toSorted(), [missing, lost].toSorted())
  })

  test('writes from before an accepted data loss are ignored, but later ones are reported', async () => {
    const old = randomUUID()
    await valueForSite(raw, b).hset(redisKeys.projection(old), 'order', projected(old))
    assert.deepEqual(found((await compared(new Set(), 2)).redis), [])
    assert.deepEqual(found((await compared(new Set(), 1)).redis).length, 1)
  })

  test('changed and missing events are reported', async () => {
    const value = Buffer.from(JSON.stringify({ ...eventOf(at(2)), type: 'order-lost' }))
    const headers = { [eventHeaders.id]: 'changed', [eventHeaders.origin]: 'a', [eventHeaders.epoch]: '1' }
    const publish = (region: Region, value: Buffer): Promise<unknown> =>
      valueForSite(kafka, region).use((session) =>
        session.produce(ordersTopic, new Map([[partitionOf(at(2)), [{ key: at(2), value, headers }]]])),
      )
    await publish(a, Buffer.from(JSON.stringify(eventOf(at(2)))))
    await publish(b, value)
    await valueForSite(kafka, b).publish(a, 1, ['only in b'])
    assert.deepEqual(found((await compared()).kafka).toSorted(), [
      `event changed of order ${at(2)}: its records in a, b have different values`,
      'event only in b of order only in b: missing in a, present in b',
    ])
  })

  test('a missing write counts as lost only once its event can no longer arrive', async () => {
    const late = at(5)
    await valueForSite(raw, b).del(redisKeys.projection(late))
    const problemsOf = async (changes: Partial<FinalReadOptions> = {}): Promise<readonly string[]> => {
      await using stores = finalStores(changes)
      const { redis } = (await stores.read(() => {})).derived
      const problems = stores.problems.map(({ reason }) => reason).filter((reason) => reason.startsWith('Redis'))
      assert.equal(redis?.get(b)?.writeIds.has(late), problems.length === 0 ? false : undefined)
      return problems
    }
    assert.deepEqual(await problemsOf(), [])
    await sql(
      a,
      `INSERT INTO outbox (event_id, order_id, payload, epoch) VALUES ('${randomUUID()}', '${late}', '{}', 1)`,
    )
    assert.deepEqual(await problemsOf(), [
      'Redis was not read: some writes are missing but may still arrive (events not sent yet: 1)',
    ])
    assert.deepEqual(await problemsOf({ primary: null }), [
      'Redis was not read: some writes are missing but may still arrive (no region is primary in an active epoch)',
    ])
  })

  test('an unreachable store is reported, and the others are still compared', async () => {
    present.delete('b')
    try {
      const { postgres, redis, kafka } = await compared()
      for (const { unread } of [postgres, redis, kafka]) assert.match(unread ?? '', /of b|region b/)
    } finally {
      present.add('b')
    }
  })
})
