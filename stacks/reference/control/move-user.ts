// Moves a user's orders to another data set online. docs/decisions/017 explains the six steps and why they are safe.
import { areasOf } from '#protocol/layout.ts'
import type { UserMove } from '#services/shared/reference/intents.ts'
import { isSyntheticCustomer } from '#services/shared/reference/own-customers.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { settleAllOrThrow } from '#runtime/all-done.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { QueryResponse, Session } from '#services/shared/clients/postgres.ts'
import { pollFor } from '#runtime/wait.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { primaryOf } from './backups.ts'
import { type DataSetView, dataSetViews, type ReferenceWorld } from './data-set-view.ts'
import { type IntentStore, readIntents, withIntent } from './intents.ts'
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

const answerWithinMs = 10_000
const earlierMoveWithinMs = 30_000
/** Short, because the user may be unable to write until the watchdog takes over. */
const leaseS = 3
const ordersAtATime = 1000

/** Opens a session on the data set's primary. @throws EnvironmentError if it has none, or it does not respond */
export async function openHomeSession(view: DataSetView, open: AsyncDisposableStack): Promise<HomeSession> {
  const { name } = view.dataSet
  const opened = await openRegionSession(view, await primaryOf(view), 'move-user').catch((error: unknown) => {
    throw new EnvironmentError(`cannot connect to data set ${name}: ${messageOf(error)}`, { cause: error })
  })
  return { name, session: open.use(opened).session }
}

/** @throws as `openHomeSession` */
export function openHomeSessions(world: ReferenceWorld, open: AsyncDisposableStack): Promise<readonly HomeSession[]> {
  return Array.fromAsync(dataSetViews(world), (view) => openHomeSession(view, open))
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
 * Moves the user's orders from all other data sets to `to`.
 * @throws EnvironmentError if a step fails. The watchdog then calls `recoverUserMove`, as it does if this process dies.
 */
export async function moveUser(
  store: IntentStore,
  homes: readonly HomeSession[],
  customer: string,
  to: string,
): Promise<UserMoveResult> {
  const isOnlyMove = async (): Promise<boolean> =>
    (await readIntents(store)).every(
      ({ operation }) => operation.kind !== 'move-user' || operation.customer !== customer,
    )
  if ((await pollFor(isOnlyMove, earlierMoveWithinMs)) === null)
    throw new EnvironmentError(`an earlier move of ${customer} is still pending; the status command shows why`)
  const operation = { kind: 'move-user', customer, to, move: await nextMoveNumber(homes, customer) } as const
  return withIntent(store, { operation, leaseS }, (commit) => runSteps(homes, operation, commit)).catch(
    (error: unknown) => {
      const advice =
        'No order is lost. The watchdog completes the move or rolls it back; the status command shows which'
      throw new EnvironmentError(`${messageOf(error)}. ${advice}`, { cause: error })
    },
  )
}

/**
 * Completes a committed move and rolls back any other. Idempotent. Each data set rolls back on its own, so the old home
 * accepts writes again even while the destination is down.
 * @throws Error if it must be retried later
 */
export async function recoverUserMove(
  connecting: readonly Promise<HomeSession>[],
  operation: UserMove,
  isCommitted: boolean,
): Promise<'completed' | 'rolled back'> {
  const { customer, move } = operation
  if (isCommitted) {
    await settleAllOrThrow(connecting)
    const homes = await Promise.all(connecting)
    await runSteps(homes, { ...operation, move: await nextMoveNumber(homes, customer) }, async () => {})
    return 'completed'
  }
  const rollBack = (home: HomeSession): Promise<unknown> =>
    query(home, 'SELECT firedrill.roll_back_move($1, $2, $3)', customer, move, home.name)
  await settleAllOrThrow(connecting.map((home) => home.then(rollBack)))
  return 'rolled back'
}

async function nextMoveNumber(homes: readonly HomeSession[], customer: string): Promise<number> {
  const moves = await Promise.all(
    homes.map((home) => query(home, 'SELECT move FROM firedrill.homes WHERE customer = $1', customer)),
  )
  return 1 + Math.max(0, ...moves.flat().map((row) => Number(row['move'])))
}

/** @param commit called before the new home accepts writes, which rules out a rollback */
async function runSteps(
  homes: readonly HomeSession[],
  { customer, to, move }: UserMove,
  commit: () => Promise<unknown>,
): Promise<UserMoveResult> {
  const target = homes.find(({ name }) => name === to)
  if (target === undefined) throw new RangeError(`unknown data set ${to}`)
  const others = homes.filter((each) => each !== target)
  const mark = (state: 'arriving' | 'here' | 'leaving' | 'away', ...where: readonly HomeSession[]): Promise<unknown> =>
    Promise.all(
      where.map((home) => query(home, 'SELECT firedrill.mark_home($1, $2, $3, $4)', customer, move, to, state)),
    )

  const ahead = await copyMissing(others, target, customer, move)
  const beganMs = performance.now()
  await Promise.all([mark('arriving', target), mark('leaving', ...others)])
  const rest = await copyMissing(others, target, customer, move)
  await commit()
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
    throw new EnvironmentError(`data set ${name}: ${messageOf(error)}`, { cause: error })
  }
}
