// Moves a user between two real Postgres databases: under load, interrupted at each step, and with competing moves.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { after, before, test } from 'node:test'
import type { FastifyInstance, InjectOptions, LightMyRequestResponse } from 'fastify'
import { misdirectedStatus } from '#services/shared/reference/order.ts'
import { openPools } from '#services/shop/pools.ts'
import { createShop, warmUpSql } from '#services/shop/shop.ts'
import { type IntentStore, readIntents, settleIntent } from '#stacks/reference/control/intents.ts'
import { type HomeSession, moveUser, orderIdsIn, recoverUserMove } from '#stacks/reference/control/move-user.ts'
import { createIntentStore } from '#test/fixtures/intent-store.ts'
import { PostgresContainer } from '#test/rigs/bus-rig.ts'
import { eventually } from '#test/rigs/rig.ts'

interface Place extends HomeSession {
  readonly postgres: PostgresContainer
  readonly shop: FastifyInstance
}

const open = new AsyncDisposableStack()
let [east, west] = [] as unknown as [Place, Place]

async function place(name: string): Promise<Place> {
  const postgres = open.use(await PostgresContainer.run())
  await postgres.startVoter()
  const session = open.adopt(await postgres.open('move'), (each) => each.close())
  const pools = openPools(postgres.database, warmUpSql)
  open.defer(async () => void (await Promise.all([pools.reads.end(), pools.writes.end()])))
  return { name, postgres, session, shop: open.adopt(createShop(pools), (each) => each.close()) }
}

before(async () => {
  ;[east, west] = await Promise.all([place('east'), place('west')])
  // As after the repair of a bad deploy: the columns are in another order.
  await west.postgres.sql(
    'ALTER TABLE orders DROP COLUMN item; ALTER TABLE orders ADD COLUMN item text NOT NULL; GRANT INSERT (item) ON orders TO app',
  )
})
after(() => open.disposeAsync())

const order = (customer: string, key: string = randomUUID()): InjectOptions => ({
  method: 'POST',
  url: '/orders',
  headers: { 'idempotency-key': key },
  payload: { customer, item: 'lamp', quantity: 1 },
})
const idOf = (reply: LightMyRequestResponse): string => {
  assert.ok(reply.statusCode < 300, reply.body)
  return reply.json<{ id: string }>().id
}
const placed = async ({ shop }: Place, customer: string, key?: string): Promise<string> =>
  idOf(await shop.inject(order(customer, key)))
const sortedIn = async (home: HomeSession, customer: string): Promise<readonly string[]> =>
  (await orderIdsIn(home, customer)).toSorted()

async function assertOnlyIn(home: Place, customer: string, ids: readonly string[]): Promise<void> {
  const other = home === east ? west : east
  assert.deepEqual([await sortedIn(home, customer), await sortedIn(other, customer)], [ids.toSorted(), []])
}

/** Each call has its own intents, so that only the fencing token separates competing moves. */
async function move(homes: readonly HomeSession[], user: string, to: string): ReturnType<typeof moveUser> {
  using store = createIntentStore()
  return await moveUser(store, homes, user, to)
}

/** Makes one of the watchdog's attempts. */
async function recover(store: IntentStore, homes: readonly HomeSession[] = [east, west]): Promise<string> {
  const [intent] = await readIntents(store)
  if (intent?.operation.kind !== 'move-user') return 'not begun'
  const connected = homes.map(async (home) => home)
  return settleIntent(store, intent.id, recoverUserMove(connected, intent.operation, intent.isCommitted))
}

const failingAt = (statement: number): readonly HomeSession[] => {
  let count = 0
  return watched(async () => assert.ok((count += 1) < statement, 'stopped'))
}

/** Wraps both data sets so that the statements of a move run sequentially, each preceded by the hook. */
function watched(beforeEach: (text: string, values: readonly unknown[]) => Promise<unknown>): readonly HomeSession[] {
  let last: Promise<unknown> = Promise.resolve()
  return [east, west].map(({ name, session }) => ({
    name,
    session: {
      query(text, values = [], timeoutMs) {
        const answer = last.then(() => beforeEach(text, values)).then(() => session.query(text, values, timeoutMs))
        last = answer
        return answer
      },
    },
  }))
}

void test('the new home has the orders, idempotency keys and events, and the old home redirects to it', async () => {
  const [user, key] = [randomUUID(), randomUUID()]
  const id = await placed(east, user, key)
  const stays = await placed(east, 'Bob')
  const { body } = await east.shop.inject(`/orders/${id}`)

  assert.equal((await move([east, west], user, 'west')).orders, 1)
  await assertOnlyIn(west, user, [id])
  assert.equal((await west.shop.inject(`/orders/${id}`)).body, body)
  assert.equal(await placed(west, user, key), id)
  for (const request of [order(user), { url: `/orders/${id}` }, { url: `/customers/${user}/total` }]) {
    const reply = await east.shop.inject(request)
    assert.deepEqual([reply.statusCode, reply.json<{ home: string }>().home], [misdirectedStatus, 'west'])
  }
  assert.equal(idOf(await east.shop.inject(`/orders/${stays}`)), stays)

  await move([east, west], user, 'east')
  await assertOnlyIn(east, user, [id])
  const [westRows, here] = await Promise.all(
    [west, east].map(({ postgres }) => postgres.sql(`SELECT payload FROM outbox WHERE order_id = '${id}'`)),
  )
  assert.deepEqual([westRows, here?.length], [here, 1])
})

void test('a move waits for an in-flight write and includes it', async () => {
  const user = randomUUID()
  const blocker = open.adopt(await east.postgres.open('blocker', 'agent'), (each) => each.close())
  const waiting = (type: string): Promise<boolean> =>
    eventually(`a wait for a lock: ${type}`, async () => {
      return (await east.postgres.sql(`SELECT FROM pg_locks WHERE locktype = '${type}' AND NOT granted`)).length > 0
    })
  // Lock the key in another transaction, so that the write blocks after its home check.
  await blocker.query(`BEGIN; SELECT firedrill.begin_write();
    INSERT INTO orders (idempotency_key, customer, item, quantity) VALUES ('${user}', 'nobody', 'lamp', 1)`)
  const writing = placed(east, user, user)
  await waiting('transactionid')
  const moving = move([east, west], user, 'west')
  await Promise.race([moving, waiting('advisory')])
  await blocker.query('ROLLBACK')
  await moving
  await assertOnlyIn(west, user, [await writing])
})

void test('a client that is sent to the new home finds all its orders there, at any step', async () => {
  const user = randomUUID()
  const acked = [await placed(east, user)]
  let redirects = 0
  const homes = watched(async () => {
    const [{ state } = { state: 'here' }] = await east.postgres.sql(
      `SELECT state FROM firedrill.homes WHERE customer = '${user}'`,
    )
    if (state === 'here') acked.push(await placed(east, user))
    if (state !== 'away') return
    redirects += 1
    assert.equal((await west.shop.inject(`/customers/${user}/total`)).json<{ total: number }>().total, acked.length)
  })
  await move(homes, user, 'west')
  await assertOnlyIn(west, user, acked)
  assert.ok(redirects > 0)
})

void test('a stalled move blocks only its own user and can be reverted', async () => {
  const user = randomUUID()
  const id = await placed(east, user)
  const stopping = watched(async (_text, values) => assert.ok(!values.includes('here'), 'stopped'))
  await assert.rejects(move(stopping, user, 'west'), /stopped/)
  await east.postgres.sql(`UPDATE firedrill.homes SET marked_at = '2001-01-01' WHERE customer = '${user}'`)
  assert.equal((await east.shop.inject(order(user))).statusCode, 423)
  assert.equal(idOf(await east.shop.inject(`/orders/${id}`)), id)
  for (const { shop } of [east, west]) assert.equal((await shop.inject(`/orders/${randomUUID()}`)).statusCode, 404)
  await move([east, west], user, 'east')
  await assertOnlyIn(east, user, [id, await placed(east, user)])
})

for (const to of ['west', 'east'])
  void test(`a move to west can be interrupted at any statement by a complete move to ${to}`, async () => {
    for (let stop = 1, isReached = true; isReached; stop += 1) {
      const user = randomUUID()
      const acked = [await placed(east, user)]
      const home = to === 'west' ? west : east
      let count = 0
      isReached = false
      const homes = watched(async () => {
        count += 1
        if (count !== stop) return
        isReached = true
        await move([east, west], user, to)
        acked.push(await placed(home, user))
      })
      await move(homes, user, 'west').catch((error: unknown) => assert.match(String(error), /another move/))
      // One of them has won, and all orders are at its home.
      const isInWest = (await west.shop.inject(`/customers/${user}/total`)).statusCode !== misdirectedStatus
      await assertOnlyIn(isInWest ? west : east, user, acked)
    }
  })

void test('a move is refused if an idempotency key of the user is taken in the new home', async () => {
  const [user, key] = [randomUUID(), randomUUID()]
  const id = await placed(east, user, key)
  await placed(west, 'Eve', key)
  await assert.rejects(move([east, west], user, 'west'), /another order already uses the idempotency key/)
  assert.equal(await placed(east, user, key), id)
})

void test('nothing is deleted after a commit that no other region has confirmed', async () => {
  const user = randomUUID()
  const id = await placed(east, user)
  const unconfirmed: HomeSession = {
    name: 'west',
    session: {
      query: async (text, values) => ({
        ...(await west.session.query(text, values)),
        unconfirmed: values?.includes('here') === true,
      }),
    },
  }
  await assert.rejects(move([east, unconfirmed], user, 'west'), /west: no other region has confirmed/)
  assert.deepEqual(await sortedIn(east, user), [id])
})

for (const hasMovedBefore of [false, true])
  void test(`a ${hasMovedBefore ? 'second' : 'first'} move that stops at any statement is completed or rolled back`, async () => {
    const outcomes = new Set<string>()
    for (let stop = 1; ; stop += 1) {
      using store = createIntentStore()
      const user = randomUUID()
      const id = await placed(east, user)
      if (hasMovedBefore) await move([east, west], user, 'east')
      if (await moveUser(store, failingAt(stop), user, 'west').catch(() => null)) break
      // The recovery is interrupted at each of its statements too.
      let outcome = ''
      for (let again = 1; outcome === ''; again += 1)
        outcome = await recover(store, failingAt(again)).catch((error: unknown) => {
          assert.match(String(error), /stopped/)
          return ''
        })
      outcomes.add(outcome)
      const [home, other] = outcome === 'completed' ? [west, east] : [east, west]
      const acked = [id, await placed(home, user)]
      await assertOnlyIn(home, user, acked)
      const { statusCode } = await other.shop.inject(`/customers/${user}/total`)
      assert.equal(statusCode, hasMovedBefore || home === west ? misdirectedStatus : 200)
      await moveUser(store, [east, west], user, 'west')
      await assertOnlyIn(west, user, acked)
      assert.equal((await west.postgres.sql(`SELECT FROM outbox WHERE order_id = '${id}'`)).length, 1)
    }
    assert.deepEqual([...outcomes], ['not begun', 'rolled back', 'completed'])
  })

void test('a suspended command that resumes at any statement cannot undo the recovery', async () => {
  for (let stop = 3; ; stop += 1) {
    using store = createIntentStore()
    const user = randomUUID()
    const id = await placed(east, user)
    let [count, outcome] = [0, '']
    const homes = watched(async () => {
      if ((count += 1) === stop) outcome = await recover(store)
    })
    await moveUser(store, homes, user, 'west').catch((error: unknown) =>
      assert.match(String(error), /another move|taken over/),
    )
    if (outcome === '') break
    const home = outcome === 'completed' ? west : east
    await assertOnlyIn(home, user, [id, await placed(home, user)])
  }
})

void test('a move that cannot succeed releases the user, even while the destination is down', async () => {
  using store = createIntentStore()
  const [user, key] = [randomUUID(), randomUUID()]
  const acked = [await placed(east, user)]
  await placed(west, 'Eve', key)
  const homes = watched(
    async (_text, values) => values.includes('leaving') && acked.push(await placed(east, user, key)),
  )
  await assert.rejects(moveUser(store, homes, user, 'west'), /idempotency key/)
  const down = { name: 'west', session: { query: () => Promise.reject(new Error('down')) } }
  await assert.rejects(recover(store, [down, east]), /down/)
  acked.push(await placed(east, user))
  assert.equal(await recover(store), 'rolled back')
  await assertOnlyIn(east, user, acked)
})
