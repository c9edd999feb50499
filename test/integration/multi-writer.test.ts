// Three regions' apps on real Postgres and Redis. The change log is in memory, so that it can lose records.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { Pool } from 'pg'
import fastify from 'fastify'
import { reportReply, statusReply, type Write } from '#services/shared/multi-writer/api.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { ReadType, ReadValue } from '#schema/load/workload.ts'
import { createConnectionPool } from '#util/attempt.ts'
import { createLog } from '#util/log.ts'
import { connectRedis } from '#services/shared/clients/redis.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import { createApp } from '#services/multi-writer/app.ts'
import type { ChangeLog } from '#services/multi-writer/change-log.ts'
import { statements } from '#services/multi-writer/statements.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { multiWriterTopology } from '#test/fixtures/multi-writer.ts'
import { eventually, Rig, type StartedRigContainer } from '#test/rigs/rig.ts'
import { invokeAt } from '#services/drivers/multi-writer.ts'

const timeoutMs = 20_000
const clockErrorMs = 50
const regions = [a, b, c]
const apps = new Map<Region, Awaited<ReturnType<typeof start>>>()
const at = (region: Region) => apps.get(region)!
const records: { origin: Region; value: Buffer }[] = []
const cutOff = new Set<Region>()
const http = createConnectionPool()
let lost: string[] | null = null
let rig: Rig
let postgres: StartedRigContainer
let redisServer: StartedRigContainer
let redis: ReturnType<typeof connectRedis>

function memoryLog(origin: Region): ChangeLog {
  let delivery: Repetition | undefined
  return {
    async publish(batch) {
      if (lost) lost.push(...batch.map(({ id }) => id))
      else records.push(...batch.map(({ value }) => ({ origin, value })))
    },
    subscribe(subscriber) {
      let position: number | undefined
      const deliver = async (): Promise<void> => {
        position ??= Number(await subscriber.loadPosition())
        if (cutOff.has(origin)) return
        const batch = records.slice(position).filter((record) => record.origin !== origin)
        position = records.length
        await subscriber.handle(batch, String(position))
      }
      delivery = repeat({ everyMs: 20, immediate: true, fixedDelay: true }, () =>
        deliver().catch(() => (position = undefined)),
      )
    },
    close: () => delivery?.stop(),
  }
}

const target = async (database: string) => ({
  connectionString: `postgres://postgres@${await postgres.at(5432)}/${database}`,
})

async function sql(database: string, text: string, values: unknown[] = []): Promise<unknown[]> {
  const pool = new Pool(await target(database))
  try {
    return (await pool.query(text, values)).rows
  } finally {
    await pool.end()
  }
}

async function start(region: Region) {
  const control = fastify()
  const app = await createApp({
    topology: { ...multiWriterTopology, cache: 'invalidate', clock: 'truetime', 'clock-error': clockErrorMs },
    region,
    control,
    redis,
    postgres: await target(region),
    changes: memoryLog(region),
    log: createLog('app', 'silent'),
    readHome: () => assert.fail(),
  })
  const invoke = invokeAt(http, await app.listen({ host: '127.0.0.1', port: 0 }))
  await eventually('a healthy app', async () => (await app.inject('/healthz')).statusCode === 200)
  return {
    app,
    control,
    invoke,
    write: (key: string, write: Write) => invoke({ kind: 'write', key, ...write }, timeoutMs),
    read: async (key: string, type: ReadType) => (await invoke({ kind: 'read', key, type }, timeoutMs)).value,
    status: async () => statusReply.parse((await control.inject('/status')).json()),
  }
}

async function converged(key: string, type: ReadType, value: ReadValue, among = regions): Promise<void> {
  for (const region of among)
    await eventually(`${key} in ${region}`, async () => isDeepStrictEqual(await at(region).read(key, type), value))
}

before(async () => {
  rig = await Rig.open('multi-writer')
  const script = `initdb -N /tmp/data && echo 'host all all all trust' >> /tmp/data/pg_hba.conf && postgres -D /tmp/data -F -h '*' -c jit=off`
  const { started } = await rig.network()
  ;[postgres, redisServer] = await Promise.all([
    rig
      .container('postgres')
      .withNetwork(started)
      .withUser('postgres')
      .withExposedPorts(5432)
      .withEntrypoint(['sh', '-c', script])
      .run(),
    rig.container('redis').withNetwork(started).withExposedPorts(6379).run(),
  ])
  redis = connectRedis(await redisServer.at(6379), 0, timeoutMs)
  await eventually('the stores', () => Promise.all([sql('postgres', 'SELECT'), redis.ping()]).catch(() => null))
  for (const region of regions) {
    await sql('postgres', `CREATE DATABASE ${region}`)
    apps.set(region, await start(region))
  }
})

after(async () => {
  for (const { app } of apps.values()) await app.close()
  redis.disconnect()
  await http.destroy()
  await rig[Symbol.asyncDispose]()
})

test('concurrent writes converge after a partition, invalidate the caches and are logged', async () => {
  for (const region of regions) cutOff.add(region)
  await Promise.all(
    regions.flatMap((region) =>
      Array.from({ length: 20 }, () => at(region).write('counter:1', { type: 'increment', value: 2 })),
    ),
  )
  await at(a).write('register:1', { type: 'put', value: 1 })
  await at(b).write('register:1', { type: 'put', value: 2 })
  assert.deepEqual([await at(a).read('counter:1', 'count'), await at(a).read('counter:1', 'count')], [40, 40])
  assert.partialDeepStrictEqual(await at(a).status(), {
    seq: 21,
    outbox: { backlog: 21 },
    cache: { hits: 1, misses: 1 },
  })
  cutOff.clear()
  await converged('counter:1', 'count', 120)
  await converged('register:1', 'get', [2])
  const { conflicts } = reportReply.parse((await at(a).control.inject('/report?keys=register')).json())
  assert.deepEqual(conflicts, {
    count: 1,
    examples: [{ key: 'register:1', local: '[1]', remote: '[2]', winner: '[2]' }],
  })
  assert.partialDeepStrictEqual(await at(c).write('register:1', { type: 'put', value: 3 }), { node: c, replaced: [2] })
})

test('a lost change is resent, and stays in the outbox until every region has applied it', async () => {
  lost = []
  cutOff.add(c)
  await at(a).write('or-set:1', { type: 'insert', value: 7 })
  const { seq } = await at(a).status()
  await eventually('the loss', async () => lost?.includes(`${a}-${seq}`))
  lost = null
  await converged('or-set:1', 'members', [7], [b])
  await eventually("a's next message after b's acknowledgement", async () => {
    const index = records.findIndex(
      ({ origin, value }) => origin === b && JSON.parse(String(value)).applied?.[a] === seq,
    )
    return index >= 0 && records.slice(index).some(({ origin }) => origin === a)
  })
  assert.equal((await sql(a, 'SELECT FROM outbox WHERE seq = $1', [seq])).length, 1)
  cutOff.clear()
  await converged('or-set:1', 'members', [7])
  await eventually('an empty outbox', async () => (await at(a).status()).outbox.backlog === 0)
})

test('a restarted app continues its sequence, and a malformed record is kept once and blocks nothing', async () => {
  await at(a).app.close()
  const garbage = { origin: b, value: Buffer.from([0, 255, 34]) }
  records.push(garbage, garbage)
  await at(b).write('bank:1', { type: 'transfer', value: { from: 0, to: 1, amount: 4 ** 25 } })
  apps.set(a, await start(a))
  await at(a).write('bank:1', { type: 'transfer', value: { from: 2, to: 1, amount: 1 } })
  await converged('bank:1', 'balances', [-(4 ** 25), 4 ** 25 + 1, -1, 0])
  assert.partialDeepStrictEqual((await at(a).status()).unmerged, { count: 1, latest: [{ origin: b, seq: 0 }] })
  assert.deepEqual(await sql(a, 'SELECT record FROM unmerged'), [{ record: garbage.value }])
})

test('a commit based on an outdated revision has no effect', async () => {
  await assert.rejects(sql(a, statements.commit, [0, '{}', '[["outdated", {}]]', '[]', '[]', [], []]), /not-null/)
  assert.deepEqual(await at(a).read('outdated', 'get'), [])
})

test('with commit wait, the earliest possible time has passed the stamp of an acknowledged write', async () => {
  await at(c).write('waited', { type: 'put', value: 1 })
  const earliestMs = Date.now() - clockErrorMs
  const [row] = await sql(c, `SELECT entry#>>'{state,stamp}' AS stamp FROM entries WHERE key = 'waited'`)
  assert.ok(earliestMs > Number.parseInt((row as { stamp: string }).stamp, 16))
})

test('requests succeed without Redis', async () => {
  await redisServer.kill()
  const contains = () => at(a).invoke({ kind: 'read', type: 'contains', key: 'one', id: null }, timeoutMs)
  assert.equal((await contains()).stale, true)
  assert.equal(
    (await at(a).invoke({ kind: 'write', type: 'add', key: 'one', value: 0, seq: 0 }, timeoutMs)).outcome,
    'ok',
  )
  const { outcome, stale } = await contains()
  assert.deepEqual([outcome, stale], ['ok', undefined])
  const body = { writes: ['one', 'two'].map((key) => ({ key, id: null })) }
  assert.deepEqual((await at(a).control.inject({ method: 'POST', url: '/final-read', body })).json(), {
    present: ['one'],
  })
})

test('a write is unknown only if its commit was sent', async () => {
  const put = (key: string) => at(a).write(key, { type: 'put', value: 1 })
  assert.partialDeepStrictEqual(await put('counter:1'), { outcome: 'failed', status: 400 })
  await sql(a, 'ALTER TABLE replica ADD CHECK (false) NOT VALID')
  assert.partialDeepStrictEqual(await put('register:2'), { outcome: 'unknown', status: 503 })
  assert.equal((await at(a).app.inject('/healthz')).statusCode, 503)
  await postgres.kill()
  assert.partialDeepStrictEqual(await put('register:2'), { outcome: 'failed', status: 503 })
})
