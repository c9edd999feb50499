// Waiting for a world that was there before, and may need a decision of its operator.
import { pollEvery } from '#runtime/poll.ts'
import type { DockerWorld } from './docker/docker-world.ts'
import { acceptLossWords, lacksPromotable } from './lost-disks.ts'
import { statusOf } from './status.ts'
import { noteMade } from './unfinished.ts'
import { untilReady } from './view/readiness.ts'

const lookEveryMs = 2000

/** What helps, and that waiting and healing do not. */
export class DecisionNeeded extends Error {
  override readonly name = 'DecisionNeeded'
}

/**
 * What was made or started again may have to be filled from the others first.
 * @throws DecisionNeeded as soon as most Postgres are seen to have lost their disks; Error if it is not ready in time; Interrupted
 */
export async function untilReadyAgain(world: DockerWorld, interrupted: AbortSignal): Promise<void> {
  const over = new AbortController()
  const signal = AbortSignal.any([interrupted, over.signal])
  const ready = untilReady(world, { isNew: false, signal })
  // Nobody waits for it any more once a decision is needed.
  ready.catch(() => {})
  try {
    if ((await Promise.race([ready, untilLossIsSeen(world, signal)])) === 'lost')
      throw new DecisionNeeded(acceptLossWords(world.name))
    await ready
    await noteMade(world.name)
  } finally {
    over.abort()
  }
}

/** Resolves with nothing once `signal` aborts. */
async function untilLossIsSeen(world: DockerWorld, signal: AbortSignal): Promise<'lost' | undefined> {
  const seen = new AbortController()
  const look = async (): Promise<void> => {
    if (lacksPromotable(await statusOf(world.docker, world.name))) seen.abort()
  }
  await pollEvery(lookEveryMs, look, AbortSignal.any([signal, seen.signal]))
  return seen.signal.aborted ? 'lost' : undefined
}
