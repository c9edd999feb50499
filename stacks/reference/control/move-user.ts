// Moves a user's orders to another data set online. docs/decisions/017 explains the six steps and why they are safe.
import { areasOf } from '#protocol/layout.ts'
import { isSyntheticCustomer } from '#protocol/reference/own-customers.ts'
import type { ReferenceTopology } from '#protocol/reference/topology.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { QueryResponse, Session } from '#runtime/postgres.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { primaryOf } from './backups.ts'
import { dataSetViews, type ReferenceWorld } from './data-set-view.ts'
import { openRegionSession } from './region-session.ts'

/** A data set and a session on its primary. */
export interface HomeSession {
  readonly name: string
  readonly session: Pick<Session, 'query'>
}

export interface UserMoveResult {
  /** Number of orders copied. */
  readonly orders: number
  /** Upper bound on how long the user's requests were blocked. */
  readonly heldMs: number
}

const answerWithinMs = 20_000
const ordersAtATime = 1000

/** Opens a session on each data set's primary. @throws EnvironmentError if one has no primary */
export async function openHomeSessions(
  world: ReferenceWorld,
  open: AsyncDisposableStack,
): Promise<readonly HomeSession[]> {
  const homes: HomeSession[] = []
  for (const view of dataSetViews(world)) {
    const { session } = open.use(await openRegionSession(view, await primaryOf(view), 'move-user'))
    homes.push({ name: view.dataSet.name, session })
  }
  return homes
}

/** Returns why the user cannot be moved, or null if they can. */
export function checkUserMovable(topology: ReferenceTopology, customer: string): string | null {
  if (Object.keys(topology['more-data-sets']).length === 0)
    return 'moving a user requires several data sets, but this world has one; create a suitable world: ./firedrill up --pattern active-active'
  if (topology.attachments)
    return 'users cannot be moved in a world with attachments, because the attachments would be left behind'
  if (isSyntheticCustomer(areasOf(topology), customer))
    return `cannot move ${customer}: firedrill's load clients use that name and do not follow moves; choose another user`
  return null
}

/**
 * Moves the user's orders from all other data sets to `to`. Also completes an interrupted move.
 * @throws EnvironmentError if a step fails. No order is lost, but the user's requests may fail until the move is repeated.
 */
export async function moveUser(homes: readonly HomeSession[], customer: string, to: string): Promise<UserMoveResult> {
  const target = homes.find(({ name }) => name === to)
  if (target === undefined) throw new RangeError(`unknown data set ${to}`)
  const others = homes.filter((each) => each !== target)
  const moves = await Promise.all(
    homes.map((home) => query(home, 'SELECT move FROM firedrill.homes WHERE customer = $1', customer)),
  )
  const move = 1 + Math.max(0, ...moves.flat().map((row) => Number(row['move'])))
  const mark = (state: 'arriving' | 'here' | 'leaving' | 'away', ...where: readonly HomeSession[]): Promise<unknown> =>
    Promise.all(
      where.map((home) => query(home, 'SELECT firedrill.mark_home($1, $2, $3, $4)', customer, move, to, state)),
    )

  const ahead = await copyMissing(others, target, customer, move)
  const beganMs = performance.now()
  await Promise.all([mark('arriving', target), mark('leaving', ...others)])
  const rest = await copyMissing(others, target, customer, move)
  await mark('here', target)
  await mark('away', ...others)
  const heldMs = performance.now() - beganMs
  await Promise.all(others.map((home) => query(home, 'SELECT firedrill.give_up_orders($1, $2)', customer, move)))
  return { orders: ahead + rest, heldMs }
}

/** @throws EnvironmentError if the data set does not respond */
export async function orderIdsIn(home: HomeSession, customer: string): Promise<readonly string[]> {
  return (await query(home, 'SELECT id FROM orders WHERE customer = $1', customer)).map((row) => String(row['id']))
}

/** @returns how many orders were copied */
async function copyMissing(
  sources: readonly HomeSession[],
  target: HomeSession,
  customer: string,
  move: number,
): Promise<number> {
  const existingIds = new Set(await orderIdsIn(target, customer))
  const before = existingIds.size
  for (const source of sources) {
    const missing = (await orderIdsIn(source, customer)).filter((id) => !existingIds.has(id))
    for (let at = 0; at < missing.length; at += ordersAtATime) {
      const ids = missing.slice(at, at + ordersAtATime)
      // Transfer the rows as text, because parsing them in JavaScript would lose precision.
      const [found] = await query(source, 'SELECT jsonb_agg(orders)::text AS rows FROM orders WHERE id = ANY($1)', ids)
      await query(target, 'SELECT firedrill.take_orders($1, $2, $3)', customer, move, found?.['rows'])
      for (const id of ids) existingIds.add(id)
    }
  }
  return existingIds.size - before
}

async function query(
  { name, session }: HomeSession,
  text: string,
  ...values: readonly unknown[]
): Promise<QueryResponse['rows']> {
  try {
    const { rows, unconfirmed } = await session.query(text, values, answerWithinMs)
    if (unconfirmed) throw new Error('no other region has confirmed a commit')
    return rows
  } catch (error) {
    throw new EnvironmentError(
      `data set ${name}: ${messageOf(error)}; no order is lost: repeat the move, or move the user back`,
      {
        cause: error,
      },
    )
  }
}
