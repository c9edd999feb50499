// Moves a user's orders to another data set while he uses them. The six steps, and why nothing is lost: docs/decisions/017.
import { areasOf } from '#protocol/layout.ts'
import { isOwnCustomer } from '#protocol/own-customers.ts'
import type { Topology } from '#protocol/topology.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { Answer, Session } from '#runtime/postgres.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { RunningWorld } from '../running-world.ts'
import { primaryOf } from './backups.ts'
import { byDataSet } from './by-data-set.ts'
import { openRegionSession } from './region-session.ts'

/** A data set, by a session with its primary. */
export interface Home {
  readonly name: string
  readonly session: Pick<Session, 'query'>
}

export interface Moved {
  /** That the new home lacked. */
  readonly orders: number
  /** From the first mark until the last was confirmed: for so long at most the user's requests had to wait. */
  readonly heldMs: number
}

const answerWithinMs = 20_000
const ordersAtATime = 1000

/** The primary of each data set. @throws EnvironmentError if one has none */
export async function openHomes(world: RunningWorld, open: AsyncDisposableStack): Promise<readonly Home[]> {
  const homes: Home[] = []
  for (const view of byDataSet(world)) {
    const { session } = open.use(await openRegionSession(view, await primaryOf(view), 'move-user'))
    homes.push({ name: view.dataSet.name, session })
  }
  return homes
}

/** Why a user can't move in this world; null: he can. */
export function whyUnmovable(topology: Topology, customer: string): string | null {
  if (Object.keys(topology['more-data-sets']).length === 0)
    return 'expected a world of several data sets, saw one; make one: ./firedrill up --pattern active-active'
  if (topology.attachments) return 'expected a world without attachments: they would stay behind'
  if (isOwnCustomer(areasOf(topology), customer))
    return `expected a user of your own, saw ${customer}: firedrill's own clients order under that name, and follow no move`
  return null
}

/**
 * Gathers the user's orders from every other data set in `to`, and makes that his only home. It finishes an interrupted move too.
 * @throws EnvironmentError if a step fails or is not confirmed; no order is lost then, and his requests may be refused until it is repeated
 */
export async function moveUser(homes: readonly Home[], customer: string, to: string): Promise<Moved> {
  const target = homes.find(({ name }) => name === to)
  if (target === undefined) throw new RangeError(`expected one of the data sets, saw ${to}`)
  const others = homes.filter((each) => each !== target)
  const moves = await Promise.all(
    homes.map((home) => ask(home, 'SELECT move FROM firedrill.homes WHERE customer = $1', customer)),
  )
  const move = 1 + Math.max(0, ...moves.flat().map((row) => Number(row['move'])))
  const mark = (state: 'arriving' | 'here' | 'leaving' | 'away', ...where: readonly Home[]): Promise<unknown> =>
    Promise.all(where.map((home) => ask(home, 'SELECT firedrill.mark_home($1, $2, $3, $4)', customer, move, to, state)))

  const ahead = await copyMissing(others, target, customer, move)
  const beganMs = performance.now()
  await Promise.all([mark('arriving', target), mark('leaving', ...others)])
  const rest = await copyMissing(others, target, customer, move)
  await mark('here', target)
  await mark('away', ...others)
  const heldMs = performance.now() - beganMs
  await Promise.all(others.map((home) => ask(home, 'SELECT firedrill.give_up_orders($1, $2)', customer, move)))
  return { orders: ahead + rest, heldMs }
}

/** @throws EnvironmentError if the data set does not answer */
export async function orderIdsIn(home: Home, customer: string): Promise<readonly string[]> {
  return (await ask(home, 'SELECT id FROM orders WHERE customer = $1', customer)).map((row) => String(row['id']))
}

/** @returns how many orders were copied */
async function copyMissing(sources: readonly Home[], target: Home, customer: string, move: number): Promise<number> {
  const there = new Set(await orderIdsIn(target, customer))
  const before = there.size
  for (const source of sources) {
    const missing = (await orderIdsIn(source, customer)).filter((id) => !there.has(id))
    for (let at = 0; at < missing.length; at += ordersAtATime) {
      const ids = missing.slice(at, at + ordersAtATime)
      // As text: JavaScript would round what it parses.
      const [found] = await ask(source, 'SELECT jsonb_agg(orders)::text AS rows FROM orders WHERE id = ANY($1)', ids)
      await ask(target, 'SELECT firedrill.take_orders($1, $2, $3)', customer, move, found?.['rows'])
      for (const id of ids) there.add(id)
    }
  }
  return there.size - before
}

async function ask({ name, session }: Home, text: string, ...values: readonly unknown[]): Promise<Answer['rows']> {
  try {
    const { rows, unconfirmed } = await session.query(text, values, answerWithinMs)
    if (unconfirmed) throw new Error('no other region has confirmed a commit')
    return rows
  } catch (error) {
    throw new EnvironmentError(
      `data set ${name}: ${messageOf(error)}; no order is lost: repeat the move, or move him back`,
      {
        cause: error,
      },
    )
  }
}
