// Waits for an existing world to become ready, failing early if that requires an operator's decision.
import { pollEvery } from '#runtime/poll.ts'
import type { DockerWorld } from './docker/docker-world.ts'
import { acceptLossMessage, needsDataLossApproval } from './lost-disks.ts'
import { readWorldStatus } from './status.ts'
import { markCreationFinished } from './unfinished.ts'
import { waitUntilWorldReady } from './view/readiness.ts'

const pollIntervalMs = 2000

/** The world cannot recover without an operator's decision. The message gives the command to run. */
export class DecisionNeeded extends Error {
  override readonly name = 'DecisionNeeded'
}

/**
 * Also waits for restarted or recreated stores to resynchronize.
 * @throws DecisionNeeded if most Postgres nodes have lost their disks; Error on timeout; Interrupted
 */
export async function waitUntilReadyAgain(world: DockerWorld, interrupted: AbortSignal): Promise<void> {
  const over = new AbortController()
  const signal = AbortSignal.any([interrupted, over.signal])
  const ready = waitUntilWorldReady(world, { isNew: false, signal })
  // Prevent an unhandled rejection if DecisionNeeded is thrown first.
  ready.catch(() => {})
  try {
    if ((await Promise.race([ready, waitForDiskLoss(world, signal)])) === 'lost')
      throw new DecisionNeeded(acceptLossMessage(world.name))
    await ready
    await markCreationFinished(world.name)
  } finally {
    over.abort()
  }
}

/** Resolves with undefined when `signal` aborts. */
async function waitForDiskLoss(world: DockerWorld, signal: AbortSignal): Promise<'lost' | undefined> {
  const detected = new AbortController()
  const poll = async (): Promise<void> => {
    if (needsDataLossApproval(await readWorldStatus(world.docker, world.name))) detected.abort()
  }
  await pollEvery(pollIntervalMs, poll, AbortSignal.any([signal, detected.signal]))
  return detected.signal.aborted ? 'lost' : undefined
}
