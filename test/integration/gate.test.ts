// Tests the gate and the order service with real Postgres and Redis: acknowledgements, errors, drains and readiness.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { after, before, beforeEach, describe, test } from 'node:test'
import type { FastifyInstance } from 'fastify'
import { order } from '#services/shared/reference/order.ts'
import type { Region } from '#schema/topology/sites.ts'
import { openKafka } from '#services/shared/clients/kafka-session.ts'
import { createLog } from '#util/log.ts'
import { Gate } from '#services/gate/gate.ts'
import { openPools, type Pools } from '#services/shop/pools.ts'
import { createShop, warmUpSql } from '#services/shop/shop.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { ordersDataSet } from '#test/fixtures/reference-layouts.ts'
import { PostgresContainer, RedisContainer } from '../rigs/bus-rig.ts'
import { eventually } from '../rigs/rig.ts'
import * as peer from '../rigs/other-gate.ts'

const token = 'c'.repeat(32)
const body = { customer: 'Ada', item: 'lamp', quantity: 2 }

const portOf = (server: FastifyInstance): number => (server.addresses()[0] as { port: number }).port

describe('the order service behind its gate', () => {
  let postgres: PostgresContainer
  let redis: RedisContainer
  let gate: Gate
  let notifiedReady = false
  let shop: FastifyInstance
  let pools: Pools
  let otherGate: FastifyInstance
  let epoch = 1

  before(async () => {
    ;[postgres, redis] = await Promise.all([PostgresContainer.run(), RedisContainer.run()])
    await postgres.startVoter()
    otherGate = peer.createOtherGate(body)
    await otherGate.listen({ host: '127.0.0.1', port: 0 })
    pools = openPools(postgres.database, warmUpSql)
    shop = createShop(pools)
    await shop.listen({ host: '127.0.0.1', port: 0 })
    gate = new Gate({
      dataSet: ordersDataSet,
      region: a,
      others: [b, c],
      commit: 'quorum',
      token,
      log: createLog('gate', 'error'),
      openPostgres: async (duty) => await postgres.open(duty),
      openKafka,
      kafka: '127.0.0.1:1',
      redis: redis.authority,
      bridge: () => '127.0.0.1:1',
      gate: () => `127.0.0.1:${portOf(otherGate)}`,
      app: `127.0.0.1:${portOf(shop)}`,
      onStateChange: () => (notifiedReady = gate.readyForWrites().ready),
    })
    await gate.publicListener.ready()
    await gate.controlListener.ready()
    gate.start()
  })
  after(async () => {
    await gate?.stop()
    await shop?.close()
    await otherGate?.close()
    await Promise.all([pools?.reads.end(), pools?.writes.end()])
    await Promise.all([postgres?.[Symbol.asyncDispose](), redis?.[Symbol.asyncDispose]()])
  })
  beforeEach(async () => {
    // Each test starts as the primary of a new epoch, with a quorum.
    if (!(await postgres.hasVoter())) await postgres.startVoter()
    epoch += 1
    await postgres.sql(
      `SET synchronous_commit = local; INSERT INTO firedrill.epoch (epoch, region) VALUES (${epoch}, 'a')`,
    )
    assert.equal((await control('PUT', '/write-region', { dataSet: 'orders', epoch, region: 'a' })).statusCode, 200)
    await eventually('readiness for writes', async () => gate.readyForWrites().ready)
  })

  const post = async (key: string = randomUUID(), payload: object | string = body, headers = {}) =>
    await gate.publicListener.inject({
      method: 'POST',
      url: '/orders',
      headers: { 'idempotency-key': key, 'content-type': 'application/json', ...headers },
      payload: typeof payload === 'string' ? payload : JSON.stringify(payload),
    })
  const get = async (path: string, headers = {}) =>
    await gate.publicListener.inject({ method: 'GET', url: path, headers })
  /** Starts the next epoch in Postgres without notifying the gate. */
  const begin = async (): Promise<void> => {
    epoch += 1
    await postgres.sql(
      `SET synchronous_commit = local; INSERT INTO firedrill.epoch (epoch, region) VALUES (${epoch}, 'a')`,
    )
  }
  const publish = async (region: Region) => await control('PUT', '/write-region', { dataSet: 'orders', epoch, region })
  /** Above every epoch that the tests begin. A cancelled epoch cannot be used again. */
  let drainEpoch = 1000
  /** Starts a drain that outlasts any test. */
  const drain = async (forwardTo: Region) =>
    await control('POST', '/drain', { dataSet: 'orders', epoch: (drainEpoch += 1), forwardTo, holdMs: 60_000 })
  const control = async (method: 'PUT' | 'POST' | 'DELETE' | 'GET', path: string, payload?: object) =>
    await gate.controlListener.inject({
      method,
      url: path,
      headers: { authorization: `Bearer ${token}` },
      ...(payload === undefined ? {} : { payload }),
    })
  const permit = async (more: object = {}) =>
    await control('PUT', '/permit', {
      dataSet: 'orders',
      epoch,
      region: 'a',
      request: (await control('POST', '/permit-request')).json(),
      validForMs: 3000,
      ...more,
    })

  test('stores an order with its event and reads it back', async () => {
    const taken = await post()
    assert.equal(taken.statusCode, 201, taken.body)
    const { id, ...confirmed } = taken.json<{ id: string; region: string; epoch: number }>()
    assert.deepEqual(confirmed, { region: 'a', epoch })
    const found = await get(`/orders/${id}`)
    assert.equal(found.statusCode, 200)
    assert.deepEqual({ ...found.json<object>(), createdAt: '' }, { ...body, id, region: 'a', epoch, createdAt: '' })
    const [event] = await postgres.sql(`SELECT payload FROM outbox WHERE order_id = '${id}'`)
    assert.deepEqual(order.parse(event?.['payload']), found.json())
  })

  test('returns the stored ID for a repeated key, after a new commit', async () => {
    const key = randomUUID()
    const first = await post(key)
    const touched = async () =>
      (await postgres.sql(`SELECT touched_at FROM orders WHERE idempotency_key = '${key}'`))[0]
    const before = await touched()
    const second = await post(key)
    assert.equal(second.statusCode, 200)
    assert.equal(second.json().id, first.json().id)
    assert.notDeepEqual(await touched(), before)
    const events = await postgres.sql(`SELECT 1 FROM outbox WHERE order_id = '${first.json().id}'`)
    assert.equal(events.length, 1)
    const other = await post(key, { ...body, quantity: 3 })
    assert.equal(other.statusCode, 409)
    assert.equal(other.json().outcome, 'failed')
  })

  test('reports a write as unknown if its session is terminated in the commit, and a retry also waits for a quorum', async () => {
    await postgres.stopVoter()
    const key = randomUUID()
    const answer = post(key)
    const [pid] = await eventually('a session in the commit', async () => {
      const pids = await postgres.waiting()
      return pids.length > 0 && pids
    })
    await postgres.sql(`SELECT pg_terminate_backend(${pid})`)
    assert.equal((await answer).statusCode, 504)
    assert.equal((await answer).json().outcome, 'unknown')
    const rows = await postgres.sql(`SELECT id FROM orders WHERE idempotency_key = '${key}'`)
    assert.equal(rows.length, 1, 'the row is visible although no standby confirmed it')
    const retry = await post(key)
    assert.equal(retry.statusCode, 504, 'a visible row must not count as an acknowledgement')
    await postgres.startVoter()
    const last = await post(key)
    assert.equal(last.statusCode, 200)
    assert.equal(last.json().id, rows[0]?.['id'])
  })

  test('reports a commit with a cancelled replication wait as unknown, although Postgres reports success', async () => {
    await postgres.stopVoter()
    const answer = post()
    const [pid] = await eventually('a session in the commit', async () => {
      const pids = await postgres.waiting()
      return pids.length > 0 && pids
    })
    await postgres.sql(`SELECT pg_cancel_backend(${pid})`)
    assert.equal((await answer).statusCode, 504)
    assert.match((await answer).json().reason, /canceling wait for synchronous replication/)
    await postgres.startVoter()
  })

  test('responds to every write in time without a quorum, and recovers when the quorum returns', async () => {
    await postgres.stopVoter()
    const answers = await Promise.all(Array.from({ length: 100 }, async () => await post()))
    const statuses = answers.map((answer) => answer.statusCode)
    const unknown = statuses.filter((status) => status === 504).length
    assert.ok(unknown > 0 && unknown <= 40, `${unknown} writes are unknown, but it should be 1 to 40 (one per session)`)
    assert.equal(statuses.filter((status) => status === 503).length, 100 - unknown)
    assert.ok(answers.every((answer) => answer.json().outcome === (answer.statusCode === 504 ? 'unknown' : 'failed')))
    await postgres.startVoter()
    await eventually('a free session', async () => (await postgres.waiting()).length === 0)
    assert.equal((await post()).statusCode, 201)
  })

  test('recovers at once when Postgres has ended all sessions', async () => {
    await Promise.all(Array.from({ length: 10 }, async () => await post()))
    // Without the timeout, the function returns before the sessions have ended.
    const sessions = "pg_stat_activity WHERE usename IN ('app', 'firedrill')"
    await postgres.sql(`SELECT pg_terminate_backend(pid, 5000) FROM ${sessions}`)
    assert.equal((await post()).statusCode, 201)
  })

  test('refuses lower epochs, and after the write region moves, first forwards and then rejects writes', async () => {
    assert.equal((await permit({ epoch: epoch - 1 })).statusCode, 409)
    assert.equal((await permit({ region: 'b' })).statusCode, 409)
    epoch += 1
    await control('PUT', '/write-region', { dataSet: 'orders', epoch, region: 'b' })
    const ready = await get('/readyz?for=writes')
    assert.equal(ready.statusCode, 503)
    assert.equal(ready.json().primary, 'b')
    assert.deepEqual([(await post()).statusCode, (await post()).json().region], [201, 'b'])
    const refused = await eventually('a refused write', async () => {
      const answer = await post()
      return answer.statusCode === 503 && answer
    })
    assert.deepEqual([refused.json().outcome, refused.json().primary], ['failed', 'b'])
    const stale = await control('PUT', '/write-region', { dataSet: 'orders', epoch: epoch - 1, region: 'a' })
    assert.equal(stale.statusCode, 409)
    assert.equal((await get('/readyz')).statusCode, 203, 'a deposed primary still serves reads, marked as stale')
  })

  test('becomes ready for writes after learning of an epoch that Postgres has committed', async () => {
    epoch += 1
    await control('PUT', '/write-region', { dataSet: 'orders', epoch, region: 'b' })
    epoch += 1
    await postgres.sql(
      `SET synchronous_commit = local; INSERT INTO firedrill.epoch (epoch, region) VALUES (${epoch}, 'a')`,
    )
    await control('PUT', '/write-region', { dataSet: 'orders', epoch, region: 'a' })
    await eventually('readiness', async () => (await get('/readyz?for=writes')).statusCode === 200)
  })

  test('rejects orders until the region has started its own epoch', async () => {
    await postgres.sql(
      `SET synchronous_commit = local; INSERT INTO firedrill.epoch (epoch, region) VALUES (${epoch + 1}, 'b')`,
    )
    const refused = await post()
    assert.equal(refused.statusCode, 503)
    assert.match(refused.json().reason, /has not started its own epoch/)
    epoch += 1
  })

  test('uses Redis only with a permit, and works without Redis', async () => {
    const { id } = (await post()).json()
    const read = async () => {
      const { headers, statusCode } = await get(`/orders/${id}`)
      return [statusCode, headers['x-firedrill-source'], headers['x-firedrill-permit']]
    }
    assert.deepEqual(await read(), [200, 'app', 'none'])
    assert.deepEqual(await read(), [200, 'app', 'none'], 'nothing was cached without a permit')
    await permit()
    await eventually('a cached order', async () => (await read())[1] === 'cache')
    assert.deepEqual(await read(), [200, 'cache', undefined])
    await redis.kill()
    await permit()
    assert.deepEqual(await read(), [200, 'app', undefined])
    await redis.start()
  })

  test('ignores an order cached in an earlier epoch', async () => {
    const { id } = (await post()).json()
    await permit()
    const source = async () => (await get(`/orders/${id}`)).headers['x-firedrill-source']
    await eventually('a cached order', async () => (await source()) === 'cache')
    epoch += 1
    await permit()
    assert.equal(await source(), 'app')
  })

  test('a drain returns an LSN that covers in-flight writes, then forwards new writes', async () => {
    peer.forwardedWrites.length = 0
    await postgres.stopVoter()
    const inFlight = post()
    await eventually('a session in the commit', async () => (await postgres.waiting()).length > 0)
    const drained = await drain(b)
    assert.equal(drained.statusCode, 200)
    assert.equal(drained.json().inFlight, 1)
    const [row] = await postgres.sql(
      `SELECT pg_current_wal_flush_lsn() >= '${drained.json().lsn}'::pg_lsn AS covers, (SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep') AS waiting`,
    )
    assert.equal(row?.['covers'], true)
    const held = await post('a-held-write')
    assert.deepEqual([held.statusCode, held.json().region], [201, 'b'])
    assert.equal(peer.forwardedWrites.length, 2, 'the refused first attempt was retried')
    assert.equal(peer.forwardedWrites[0]?.key, 'a-held-write')
    await postgres.startVoter()
    assert.equal((await inFlight).statusCode, 201)
    await control('DELETE', '/drain', { epoch: drainEpoch })
    assert.equal((await post()).statusCode, 201)
  })

  test('during a drain, writes nothing to Postgres and forwards reads', async () => {
    const { id } = (await post()).json()
    assert.equal((await drain(b)).statusCode, 200)
    const transactions = async () => (await postgres.sql('SELECT pg_current_snapshot()::text AS seen'))[0]?.['seen']
    const before = await transactions()
    peer.forwardedReads.length = 0
    assert.equal((await get('/readyz')).statusCode, 503)
    const read = await get(`/orders/${id}`)
    assert.deepEqual([read.statusCode, read.headers['x-firedrill-source'], read.json().region], [200, 'forwarded', 'b'])
    assert.deepEqual(peer.forwardedReads, ['1'])
    assert.equal((await get(`/orders/${peer.missingOrderId}`)).statusCode, 404)
    assert.equal((await get(`/orders/${id}`, { 'x-firedrill-forwarded': '1' })).headers['x-firedrill-source'], 'app')
    // Wait longer than the interval between probe commits.
    for (let polls = 0; polls < 60; polls += 1) {
      assert.equal(await transactions(), before)
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
    await control('DELETE', '/drain', { epoch: drainEpoch })
    await eventually('fresh reads', async () => (await get('/readyz')).statusCode === 200)
    await eventually('a probe commit', async () => (await transactions()) !== before)
  })

  test('an open transaction blocks a drain only if it has begun to write, which it cannot do afterwards', async (t) => {
    const session = await postgres.open('report', 'app')
    t.after(() => session.close())
    await session.query('BEGIN; SELECT firedrill.begin_write()')
    assert.match((await drain(b)).body, /sessions still active: .*report/)
    await session.query('ROLLBACK; BEGIN; SELECT count(*) FROM orders')
    assert.equal((await drain(b)).statusCode, 200)
    await assert.rejects(session.query('SELECT firedrill.begin_write()'), /writes are being handed over/)
    await control('DELETE', '/drain', { epoch: drainEpoch })
  })

  test('a drain forwards queued writes instead of waiting for them', async () => {
    peer.forwardedWrites.length = 1
    await postgres.stopVoter()
    const full = new AbortController()
    // Retry, because on a busy machine a write can time out before all 40 sessions are open.
    const inFlight = Array.from({ length: 40 }, async () => {
      let answer = await post()
      while (answer.statusCode === 503 && !full.signal.aborted) answer = await post()
      return answer
    })
    await eventually('all sessions in the commit', async () => (await postgres.waiting()).length === 40)
    full.abort()
    const queued = post('a-queued-write')
    const drained = await drain(b)
    assert.deepEqual([drained.statusCode, drained.json().inFlight], [200, 40])
    assert.deepEqual([(await queued).statusCode, (await queued).json().region], [201, 'b'])
    await postgres.startVoter()
    for (const write of inFlight) assert.ok([201, 504].includes((await write).statusCode))
    await control('DELETE', '/drain', { epoch: drainEpoch })
  })

  test('a drain to the same region delays writes until the next epoch, which ends the drain', async () => {
    assert.equal((await drain(a)).statusCode, 200)
    const held = post()
    await begin()
    await publish(a)
    assert.deepEqual([(await held).statusCode, (await held).json().epoch], [201, epoch])
    assert.equal((await get('/readyz')).statusCode, 200)
  })

  test('a later epoch in another region ends the drain and receives the delayed writes', async () => {
    peer.forwardedWrites.length = 1
    await drain(a)
    const held = post()
    epoch += 1
    await publish(b)
    assert.deepEqual([(await held).statusCode, (await held).json().region], [201, 'b'])
  })

  test('starts a forwarded write as soon as Postgres is promoted, and acknowledges it once there is a quorum', async () => {
    epoch += 1
    await publish(b)
    await postgres.stopVoter()
    const handedOver = post(randomUUID(), body, { 'x-firedrill-hold-ms': '1000' })
    epoch += 1
    await postgres.promoteIn(epoch)
    await eventually('the write in its commit', async () => (await postgres.waiting()).length === 1)
    assert.equal(gate.epoch(), epoch)
    await postgres.startVoter()
    const { statusCode } = await handedOver
    const taken = (await handedOver).json()
    assert.deepEqual([statusCode, taken.region, taken.epoch], [201, 'a', epoch])
    const stale = await control('PUT', '/write-region', { dataSet: 'orders', epoch: epoch - 1, region: 'b' })
    assert.equal(stale.statusCode, 409)
    await postgres.promoteIn(null)
  })

  test('forwards the read of a missing order to the write region, and returns 503 instead of 404 if none responds', async () => {
    const id = randomUUID()
    assert.equal((await get(`/orders/${id}`)).statusCode, 404, 'the primary is authoritative')
    epoch += 1
    await publish(b)
    const found = await get(`/orders/${id}`)
    assert.deepEqual([found.statusCode, found.headers['x-firedrill-source']], [200, 'forwarded'])
    assert.equal((await get(`/orders/${peer.missingOrderId}`)).statusCode, 404)
    assert.equal((await get(`/orders/${id}`, { 'x-firedrill-forwarded': '1' })).statusCode, 404)
    assert.equal((await get(`/orders/${peer.unavailableOrderId}`)).statusCode, 503)
  })

  test('serves reads but reports them as stale while commits have no quorum', async () => {
    const { id } = (await post()).json()
    await postgres.stopVoter()
    await eventually('stale reads', async () => (await get('/readyz')).statusCode === 203)
    assert.equal((await get(`/orders/${id}`)).statusCode, 200)
    await postgres.startVoter()
    await eventually('fresh reads', async () => (await get('/readyz')).statusCode === 200)
  })

  test('refuses a drain for a stale epoch', async () => {
    const late = await control('POST', '/drain', { dataSet: 'orders', epoch, forwardTo: 'b', holdMs: 5000 })
    assert.equal(late.statusCode, 409)
  })

  test('notifies the readiness feed when the region stops or starts being ready', async () => {
    epoch += 1
    await publish(b)
    assert.equal(notifiedReady, false)
    assert.equal((await get('/readyz?for=writes')).statusCode, 503)
    await begin()
    await publish(a)
    await eventually('the notification', async () => notifiedReady)
    assert.equal((await get('/readyz?for=writes')).statusCode, 200)
  })

  test('delays a forwarded write until the region may write', async () => {
    epoch += 1
    await control('PUT', '/write-region', { dataSet: 'orders', epoch, region: 'b' })
    const held = post(randomUUID(), body, { 'x-firedrill-hold-ms': '1000' })
    epoch += 1
    await postgres.sql(
      `SET synchronous_commit = local; INSERT INTO firedrill.epoch (epoch, region) VALUES (${epoch}, 'a')`,
    )
    await control('PUT', '/write-region', { dataSet: 'orders', epoch, region: 'a' })
    assert.equal((await held).statusCode, 201)
    assert.equal((await held).json().epoch, epoch)
  })

  test('reports every invalid request in the same error format', async () => {
    const cases: [Awaited<ReturnType<typeof post>>, number, RegExp][] = [
      [await post('short'), 400, /idempotency-key: expected 8 to 128 printable characters, found "short"/],
      [await post(randomUUID(), { ...body, quantity: 0 }), 400, /quantity must be >= 1/],
      [await post(randomUUID(), { ...body, extra: 1 }), 400, /additional properties/],
      [await post(randomUUID(), '{"customer":'), 400, /JSON/],
      [await post(randomUUID(), { ...body, item: 'x'.repeat(270_000) }), 413, /too large/],
      [await get('/orders/not-a-uuid'), 400, /id must match format "uuid"/],
      [await get(`/orders/${randomUUID()}`), 404, /there is no order/],
      [await get('/nowhere'), 404, /nowhere not found/],
    ]
    for (const [answer, status, reason] of cases) {
      assert.equal(answer.statusCode, status, answer.body)
      assert.equal(answer.json().outcome, 'failed')
      assert.match(answer.json().reason, reason)
    }
  })

  test('without its app, the region is not ready and writes are reported as failed', async () => {
    const port = portOf(shop)
    await shop.close()
    assert.equal((await post()).json().outcome, 'failed')
    const statuses = async () =>
      await Promise.all(['/livez', '/readyz', '/readyz?for=writes'].map(async (path) => (await get(path)).statusCode))
    await eventually('no readiness', async () => (await statuses()).every((status) => status === 503))
    shop = createShop(pools)
    await shop.listen({ host: '127.0.0.1', port })
    await eventually('readiness', async () => (await statuses()).every((status) => status === 200))
  })

  // This test must be last, because it does not restart Postgres.
  test('without Postgres, forwards reads to other regions and writes to the next write region', async () => {
    const { id } = (await post()).json()
    peer.forwardedWrites.length = 1
    await postgres.kill()
    const held = post()
    epoch += 1
    await publish(b)
    assert.deepEqual([(await held).statusCode, (await held).json().region], [201, 'b'])
    const read = await get(`/orders/${id}`)
    assert.deepEqual([read.statusCode, read.headers['x-firedrill-source']], [200, 'forwarded'])
    assert.equal((await get(`/orders/${id}`, { 'x-firedrill-forwarded': '1' })).statusCode, 503)
    await eventually('no readiness for reads', async () => (await get('/readyz')).statusCode === 503)
  })
})
