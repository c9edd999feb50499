// The watchdog finishes a user's move in a real world. test/long/integration/move-user.test.ts covers every step.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { after, before, test } from 'node:test'
import { asReference, type ReferenceWorld } from '#stacks/reference/control/data-set-view.ts'
import { readIntents } from '#stacks/reference/control/intents.ts'
import { moveUser, openHomeSessions } from '#stacks/reference/control/move-user.ts'
import { b } from '#test/fixtures/layouts.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { killCommandWhen, untilNothingIsPending } from '#test/rigs/pending.ts'
import { acquireSharedWorld, releaseSharedWorld } from '#test/rigs/take-world.ts'

let world: ReferenceWorld
before(async () => void (world = asReference(await acquireSharedWorld('--pattern', 'active-active'))))
after(releaseSharedWorld)

/** The user's state in each data set. */
async function statesOf(user: string): Promise<string> {
  await using open = new AsyncDisposableStack()
  const states = await Array.fromAsync(await openHomeSessions(world, open), ({ session }) =>
    session.query('SELECT state FROM firedrill.homes WHERE customer = $1', [user]),
  )
  return states.map(({ rows }) => rows[0]?.['state']).join()
}

void test('the move of a killed command is finished', async () => {
  const user = randomUUID()
  const argv = ['move-user', user, '--to', 'orders2', '--world', world.name]
  await killCommandWhen(argv, async () => (await readIntents(world.gateway)).length > 0)
  await untilNothingIsPending(world)
  assert.match(await statesOf(user), /^(here,here,here|away,here,away)$/)
  const { stdout, stderr } = await firedrill(...argv)
  assert.match(stdout, /^moved /, stderr)
})

void test('a committed move is completed after a failover of its destination', async () => {
  const user = randomUUID()
  await using open = new AsyncDisposableStack()
  const homes = await openHomeSessions(world, open)
  const wan: typeof world.gateway.wan = async (call) => {
    const reply = await world.gateway.wan(call)
    if (call.path.endsWith('/commit')) await world.kill([{ site: b, service: 'postgres' }])
    return reply
  }
  await assert.rejects(moveUser({ wan }, homes, user, 'orders2'), /data set orders2/)
  await untilNothingIsPending(world)
  assert.equal(await statesOf(user), 'away,here,away')
})
