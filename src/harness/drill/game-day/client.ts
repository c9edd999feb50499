// Sends steps to the game day that runs in a world.
import { Agent } from 'undici'
import {
  type GameDayAddress,
  gameDayAddress,
  type GameDayReply,
  gameDayReply,
  type GameDayRequest,
} from '#schema/game-day.ts'
import { EnvironmentError, reasonOf } from '#util/errors.ts'
import { readJsonFile } from '#util/files.ts'
import { call } from '#util/http.ts'
import { gameDayFile } from '#world/host/checkout.ts'
import { isAlive } from '#world/host/process-lock.ts'

/** Each step has its own time limit, and the connection closes if the game day dies. */
const replyWithinMs = 24 * 3_600_000

/** Returns null if no game day runs in the world. */
export async function findGameDay(world: string): Promise<GameDayAddress | null> {
  const address = await readJsonFile(gameDayFile(world), gameDayAddress)
  return address !== null && isAlive(address.pid) ? address : null
}

/** @throws EnvironmentError if no game day runs, or if it ends without a reply */
export async function sendToGameDay(world: string, request: GameDayRequest): Promise<GameDayReply> {
  const address = await findGameDay(world)
  if (address === null)
    throw new EnvironmentError(`no game day is running in world ${world}; start one with ./firedrill gameday`)
  const connections = new Agent({ headersTimeout: 0 })
  try {
    return await call({
      connections,
      method: 'POST',
      authority: `127.0.0.1:${address.port}`,
      path: '/steps',
      token: address.token,
      body: request,
      reply: gameDayReply,
      timeoutMs: replyWithinMs,
    })
  } catch (error) {
    throw new EnvironmentError(`the game day in world ${world} did not reply (${reasonOf(error)}); see its output`, {
      cause: error,
    })
  } finally {
    await connections.destroy()
  }
}
