// Waits for a world to become ready, and fails early if it cannot.
import { pollEvery } from '#runtime/poll.ts'
import type { ReadyOptions } from '#world/deployment.ts'
import { DecisionNeeded } from '#world/existing.ts'
import { findExit } from '#world/find-exit.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'
import { waitUntilWorldReady } from '../control/readiness.ts'
import { acceptLossMessage, needsDataLossApproval } from './lost-disks.ts'
import { readControllers } from './status.ts'

const pollIntervalMs = 2000

/** @throws DecisionNeeded if most Postgres nodes have lost their disks; Error on timeout or if a new container exits */
export async function waitUntilReady(world: ReferenceWorld, options: ReadyOptions): Promise<void> {
  const over = new AbortController()
  const signal = AbortSignal.any([options.signal, over.signal])
  const failure = Promise.withResolvers<never>()
  const poll = async (): Promise<void> => {
    const error = await (options.isNew ? findExit(world) : findDiskLoss(world))
    if (error !== null) failure.reject(error)
  }
  void pollEvery(pollIntervalMs, poll, signal)
  try {
    await Promise.race([waitUntilWorldReady(world, { ...options, signal }), failure.promise])
  } finally {
    over.abort()
  }
}

async function findDiskLoss(world: ReferenceWorld): Promise<Error | null> {
  return needsDataLossApproval(await readControllers(world)) ? new DecisionNeeded(acceptLossMessage(world.name)) : null
}
