// Sends operator commands (switchover, failover, failback) through the gateway to any responsive controller.
import { type MoveReply, moveReply } from '#protocol/controller.ts'
import { otherElectors } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { messageOf } from '#runtime/message-of.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import type { RunningWorld } from '../running-world.ts'
import { queryController } from './query-status.ts'
import { currentPrimary, acceptsWrites } from './conditions.ts'
import { scaleDown, scaleUp } from './scaling.ts'
import { GatewayFailed } from './site-http.ts'
import { readWorldView } from './view-world.ts'

const moveTimeoutMs = 60_000

/** Called once a responsive controller is found, just before the command is sent. */
type OnSend = () => Promise<void>

/**
 * A target at its standby size is scaled up first.
 * @throws EnvironmentError if the command is rejected, no controller responds, or the outcome is unknown
 */
export async function switchover(
  world: RunningWorld,
  to: Region,
  onSend?: OnSend,
  signal?: AbortSignal,
): Promise<MoveReply> {
  await scaleUp(world, to, signal)
  const candidates = [to, ...otherElectors(world.topology, to)]
  return sendCommand(world, '/switchover', { dataSet: world.dataSet.name, to }, candidates, onSend)
}

/** @throws EnvironmentError if the command is rejected, no controller responds, or the outcome is unknown */
export async function failover(
  world: RunningWorld,
  options: { readonly to: Region | null; readonly acceptDataLoss: boolean },
  onSend?: OnSend,
): Promise<MoveReply> {
  const body = {
    dataSet: world.dataSet.name,
    acceptDataLoss: options.acceptDataLoss,
    ...(options.to === null ? {} : { to: options.to }),
  }
  const { home } = world.topology
  const first = options.to ?? world.dataSet.replicas.find((region) => region !== home) ?? home
  return sendCommand(world, '/failover', body, [first, ...otherElectors(world.topology, first)], onSend)
}

/** An operator command. A null `to` means the home region for a failback, and the best candidate for a failover. */
export interface Move {
  readonly kind: 'switchover' | 'failover' | 'failback'
  readonly to: Region | null
  readonly acceptDataLoss: boolean
}

/** Returns the region that should become primary, or null if the controllers choose. */
export function moveDestination({ kind, to }: Move, { topology }: RunningWorld): Region | null {
  return kind === 'failback' ? topology.home : to
}

interface PrimaryState {
  readonly view: RunningWorld
  readonly isThere: boolean
  readonly takesWrites: boolean
}

/** False if the destination has no replica of the data set. */
function canGo(view: RunningWorld, move: Move): boolean {
  const goal = moveDestination(move, view)
  return goal === null || view.dataSet.replicas.includes(goal)
}

async function placesOf(views: readonly RunningWorld[], move: Move): Promise<readonly PrimaryState[]> {
  return Promise.all(
    views
      .filter((view) => canGo(view, move))
      .map(async (view) => {
        const [goal, snapshot] = [moveDestination(move, view), await readWorldView(view)]
        return {
          view,
          isThere: goal !== null && currentPrimary(snapshot) === goal,
          takesWrites: acceptsWrites(snapshot),
        }
      }),
  )
}

/** Whether every primary is already at its destination. */
export async function isMoveRedundant(views: readonly RunningWorld[], move: Move): Promise<boolean> {
  return (await placesOf(views, move)).every(({ isThere }) => isThere)
}

/**
 * Selects the data sets that a command would move. A failover, which causes an outage, skips those that accept writes.
 * If none remains, selects the first, so that the operator still gets a controller's response.
 * @throws EnvironmentError if the destination has no replica of any data set
 */
export async function selectDataSetsToMove(
  views: readonly RunningWorld[],
  move: Move,
): Promise<readonly RunningWorld[]> {
  if (!views.some((view) => canGo(view, move))) {
    const held = views.map(({ dataSet }) => `${dataSet.name} (${dataSet.replicas.join(', ')})`).join(' or ')
    throw new EnvironmentError(`region ${move.to} has no replica of ${held}; choose a region that has one`)
  }
  if (views.length === 1) return views
  const places = await placesOf(views, move)
  const concerned = places.filter((each) => !each.isThere && !(move.kind === 'failover' && each.takesWrites))
  return concerned.length === 0 ? views.slice(0, 1) : concerned.map(({ view }) => view)
}

export interface MoveWatcher {
  /** Cancels waiting for a region to scale up. A command that was already sent is still awaited. */
  readonly signal?: AbortSignal
  /** Receives a message that describes the outcome. */
  report(text: string): void
  /** Called just before the command is sent to a controller. */
  onSend?(view: RunningWorld): Promise<void>
  /** @param failed the error message, or null on success */
  ended?(view: RunningWorld, failed: string | null): Promise<void>
}

/**
 * Sends the command for all data sets in parallel. After a planned move, scales the other regions down.
 * @throws EnvironmentError with all failures, once every command has finished
 */
export async function movePrimaries(views: readonly RunningWorld[], move: Move, watcher: MoveWatcher): Promise<void> {
  const failures: { readonly name: string; readonly error: Error }[] = []
  await Promise.all(
    views.map(async (view) => {
      const { name, place } = view.dataSet
      const notifySend = async (): Promise<void> => watcher.onSend?.(view)
      const to = moveDestination(move, view)
      const pending =
        move.kind === 'failover'
          ? failover(view, { to, acceptDataLoss: move.acceptDataLoss }, notifySend)
          : switchover(view, to ?? view.topology.home, notifySend, watcher.signal)
      const error = await pending.then(
        ({ primary, epoch, reason }) => {
          watcher.report(
            `region ${primary ?? 'none'} is primary${place === 0 ? '' : ` of ${name}`} in epoch ${epoch}: ${reason}`,
          )
          return null
        },
        (failure: Error) => failure,
      )
      if (error !== null) failures.push({ name, error })
      await watcher.ended?.(view, error === null ? null : error.message)
      if (error === null && move.kind !== 'failover') await scaleDownAfter(view, await pending, watcher)
    }),
  )
  const [first] = failures
  if (first === undefined) return
  if (views.length === 1 || failures.some(({ error }) => !(error instanceof EnvironmentError))) throw first.error
  const reasons = failures.map(({ name, error }) => `${name}: ${error.message}`)
  throw new EnvironmentError(reasons.join('; '), { cause: first.error })
}

/** A failure to scale down is reported but does not fail the move. */
async function scaleDownAfter(view: RunningWorld, { primary, epoch }: MoveReply, watcher: MoveWatcher): Promise<void> {
  if (primary !== null)
    await scaleDown(view, { primary, epoch, hasClients: true }, watcher.signal).catch((error: unknown) =>
      watcher.report(messageOf(error)),
    )
}

/** Sends the command to the first responsive controller. Never retries, because it may already have taken effect. */
async function sendCommand(
  world: RunningWorld,
  path: '/switchover' | '/failover',
  body: unknown,
  candidates: readonly Region[],
  onSend: OnSend = async () => {},
): Promise<MoveReply> {
  const region = await firstResponsive(world, candidates)
  await onSend()
  const move = path.slice(1)
  const statusCommand = `./firedrill status --world ${world.name}`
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
        `controller ${region} did not report the outcome of the ${move} (${error.message}). It may still complete; check with ${statusCommand} before retrying`,
        { cause: error },
      )
    if (!(error instanceof CallRefused)) throw error
    const refusal = moveReply.safeParse(error.body)
    const reason = refusal.success ? `controller ${region} reported: ${refusal.data.reason}` : error.message
    throw new EnvironmentError(`the ${move} failed: ${reason}; see: ${statusCommand}`, { cause: error })
  }
}

async function firstResponsive(world: RunningWorld, candidates: readonly Region[]): Promise<Region> {
  for (const region of candidates) {
    try {
      await queryController(world, region, 2000)
      return region
    } catch {
      // Try the next candidate.
    }
  }
  throw new EnvironmentError(
    `no controller of world ${world.name} is responding; see: ./firedrill status --world ${world.name}`,
  )
}
