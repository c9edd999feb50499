// Turns a command into a step of the game day that runs in its world.
import { randomUUID } from 'node:crypto'
import { Option } from 'commander'
import { findGameDay, sendToGameDay } from '#run/game-day/client.ts'
import type { StepSource } from '#plan/game-day/game-day-runbook.ts'
import { EnvironmentError } from '#util/errors.ts'
import { firedrill } from '#world/host/checkout.ts'
import { formatWorldFlag, print, printEntry } from './shared.ts'

export interface StepOptions {
  readonly world: string
  readonly json?: true
}

export function stepJsonOption(): Option {
  return new Option('--json', 'in a game day, print the outcome as JSON')
}

/** Waits for the step, and prints its outcome. @throws EnvironmentError unless it is done */
export async function sendStep({ world, json }: StepOptions, step: StepSource): Promise<void> {
  const reply = await sendToGameDay(world, { id: randomUUID(), step })
  if (json) print(JSON.stringify(reply))
  if (reply.outcome !== 'done') throw new EnvironmentError(reply.message)
  if (json) return
  printEntry(reply.message)
  if (reply.fault !== undefined) print(`to heal it: ${firedrill} fault heal ${reply.fault}${formatWorldFlag(world)}`)
}

/** Whether to send a step to a game day. `--json` implies one, so that a script gets an error if none is running. */
export async function isForGameDay({ world, json }: StepOptions): Promise<boolean> {
  return json === true || (await findGameDay(world)) !== null
}

/** Returns false if no game day runs, in which case the command acts on the world itself. */
export async function sendIfGameDay(options: StepOptions, step: StepSource): Promise<boolean> {
  if (!(await isForGameDay(options))) return false
  await sendStep(options, step)
  return true
}
