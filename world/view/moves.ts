// An operator's orders to the controllers, through the gateway: any controller that answers passes them on.
import { type MoveReply, moveReply } from '#protocol/controller.ts'
import { otherElectors } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { messageOf } from '#runtime/message-of.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { RunningWorld } from '../running-world.ts'
import { askController } from './ask.ts'
import { currentPrimary, takesWrites } from './conditions.ts'
import { scaleDown, scaleUp } from './scaling.ts'
import { GatewayFailed } from './site-http.ts'
import { viewWorld } from './view-world.ts'

const moveTimeoutMs = 60_000

/** Called once a controller answers, right before it is given the order. */
type OnGiven = () => Promise<void>

/**
 * A target at its standby size is scaled up first.
 * @throws EnvironmentError with the reason of controllers or provisioner if it is refused, nobody answers, or its outcome is not received
 */
export async function switchover(
  world: RunningWorld,
  to: Region,
  onGiven?: OnGiven,
  signal?: AbortSignal,
): Promise<MoveReply> {
  await scaleUp(world, to, signal)
  const candidates = [to, ...otherElectors(world.topology, to)]
  return order(world, '/switchover', { dataSet: world.dataSet.name, to }, candidates, onGiven)
}

/** @throws EnvironmentError with the controllers' reason if it is refused, nobody answers, or its outcome is not received */
export async function failover(
  world: RunningWorld,
  options: { readonly to: Region | null; readonly acceptDataLoss: boolean },
  onGiven?: OnGiven,
): Promise<MoveReply> {
  const body = {
    dataSet: world.dataSet.name,
    acceptDataLoss: options.acceptDataLoss,
    ...(options.to === null ? {} : { to: options.to }),
  }
  const { home } = world.topology
  const first = options.to ?? world.dataSet.replicas.find((region) => region !== home) ?? home
  return order(world, '/failover', body, [first, ...otherElectors(world.topology, first)], onGiven)
}

/** An order for any number of data sets. `to` null: home of a failback, whichever is best of a failover. */
export interface Move {
  readonly kind: 'switchover' | 'failover' | 'failback'
  readonly to: Region | null
  readonly acceptDataLoss: boolean
}

/** The region that a data set's primary shall be in; null: whichever is best. */
export function goalOf({ kind, to }: Move, { topology }: RunningWorld): Region | null {
  return kind === 'failback' ? topology.home : to
}

interface Place {
  readonly view: RunningWorld
  readonly isThere: boolean
  readonly takesWrites: boolean
}

/** A data set stays where it is if the order names a region that does not hold it. */
function canGo(view: RunningWorld, move: Move): boolean {
  const goal = goalOf(move, view)
  return goal === null || view.dataSet.replicas.includes(goal)
}

async function placesOf(views: readonly RunningWorld[], move: Move): Promise<readonly Place[]> {
  return Promise.all(
    views
      .filter((view) => canGo(view, move))
      .map(async (view) => {
        const [goal, seen] = [goalOf(move, view), await viewWorld(view)]
        return { view, isThere: goal !== null && currentPrimary(seen) === goal, takesWrites: takesWrites(seen) }
      }),
  )
}

/** Whether an order would move nothing. */
export async function isDoneBefore(views: readonly RunningWorld[], move: Move): Promise<boolean> {
  return (await placesOf(views, move)).every(({ isThere }) => isThere)
}

/**
 * The data sets that an order is for: those that it would move; of a failover, which costs an outage, those that take no writes. If there is
 * none, it is for the first: its answer has to be told.
 * @throws EnvironmentError if the region that it names holds none of them
 */
export async function concernedBy(views: readonly RunningWorld[], move: Move): Promise<readonly RunningWorld[]> {
  if (!views.some((view) => canGo(view, move))) {
    const held = views.map(({ dataSet }) => `${dataSet.name} (${dataSet.replicas.join(', ')})`).join(' or ')
    throw new EnvironmentError(`expected a region that holds ${held}, saw ${move.to}`)
  }
  if (views.length === 1) return views
  const places = await placesOf(views, move)
  const concerned = places.filter((each) => !each.isThere && !(move.kind === 'failover' && each.takesWrites))
  return concerned.length === 0 ? views.slice(0, 1) : concerned.map(({ view }) => view)
}

export interface MoveWatcher {
  /** Ends the wait for a region that is scaled up. An order that was given is waited for all the same. */
  readonly signal?: AbortSignal
  /** What became of it, in a sentence. */
  told(text: string): void
  /** Right before a controller that answers is given the order. */
  given?(view: RunningWorld): Promise<void>
  /** @param failed why it was not done; null: it was */
  ended?(view: RunningWorld, failed: string | null): Promise<void>
}

/**
 * Orders it for each of these data sets, side by side. After a planned move the other regions go to their standby size.
 * @throws as `switchover` does, with the reasons of all that failed, once all have ended
 */
export async function moveEach(views: readonly RunningWorld[], move: Move, watcher: MoveWatcher): Promise<void> {
  const failures: { readonly name: string; readonly error: Error }[] = []
  await Promise.all(
    views.map(async (view) => {
      const { name, place } = view.dataSet
      const given = async (): Promise<void> => watcher.given?.(view)
      const to = goalOf(move, view)
      const ordered =
        move.kind === 'failover'
          ? failover(view, { to, acceptDataLoss: move.acceptDataLoss }, given)
          : switchover(view, to ?? view.topology.home, given, watcher.signal)
      const error = await ordered.then(
        ({ primary, epoch, reason }) => {
          watcher.told(
            `region ${primary ?? 'none'} is primary${place === 0 ? '' : ` of ${name}`} in epoch ${epoch}: ${reason}`,
          )
          return null
        },
        (failure: Error) => failure,
      )
      if (error !== null) failures.push({ name, error })
      await watcher.ended?.(view, error === null ? null : error.message)
      if (error === null && move.kind !== 'failover') await scaleDownAfter(view, await ordered, watcher)
    }),
  )
  const [first] = failures
  if (first === undefined) return
  if (views.length === 1 || failures.some(({ error }) => !(error instanceof EnvironmentError))) throw first.error
  const reasons = failures.map(({ name, error }) => `${name}: ${error.message}`)
  throw new EnvironmentError(reasons.join('; '), { cause: first.error })
}

/** The move is done whatever the provisioner says. */
async function scaleDownAfter(view: RunningWorld, { primary, epoch }: MoveReply, watcher: MoveWatcher): Promise<void> {
  if (primary !== null)
    await scaleDown(view, { primary, epoch, hasClients: true }, watcher.signal).catch((error: unknown) =>
      watcher.told(messageOf(error)),
    )
}

/** The first controller that answers decides; an order is never given twice, since its outcome would be unknown. */
async function order(
  world: RunningWorld,
  path: '/switchover' | '/failover',
  body: unknown,
  candidates: readonly Region[],
  onGiven: OnGiven = async () => {},
): Promise<MoveReply> {
  const region = await firstThatAnswers(world, candidates)
  await onGiven()
  const move = path.slice(1)
  const look = `./firedrill status --world ${world.name}`
  try {
    const reply = await world.gateway.control(`controller.${region}`, {
      method: 'POST',
      path,
      body,
      reply: moveReply,
      timeoutMs: moveTimeoutMs,
    })
    if (reply.done) return reply
    throw new CallRefused(path, 409, reply)
  } catch (error) {
    if (error instanceof GatewayFailed)
      throw new EnvironmentError(
        `controller ${region} did not say how the ${move} ended (${error.message}); it may still be done: look with ${look} before ordering it again`,
        { cause: error },
      )
    if (!(error instanceof CallRefused)) throw error
    const refusal = moveReply.safeParse(error.body)
    const reason = refusal.success ? `controller ${region} says: ${refusal.data.reason}` : error.message
    throw new EnvironmentError(`the ${move} was not done, ${reason}; see: ${look}`, { cause: error })
  }
}

async function firstThatAnswers(world: RunningWorld, candidates: readonly Region[]): Promise<Region> {
  for (const region of candidates) {
    try {
      await askController(world, region, 2000)
      return region
    } catch {
      // The next one may answer.
    }
  }
  throw new EnvironmentError(
    `no controller of world ${world.name} answers; see: ./firedrill status --world ${world.name}`,
  )
}
