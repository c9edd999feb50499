// Waits for a world to become ready, and fails early if it cannot.
import { isCold } from '#services/shared/reference/patterns/patterns.ts'
import type { ReadyOptions } from '#world/deployment.ts'
import { DecisionNeeded } from '#world/existing.ts'
import { findExit } from '#world/find-exit.ts'
import { dataSetViews, type ReferenceWorld } from '../control/data-set-view.ts'
import { waitUntilWorldReady } from '../control/readiness.ts'
import { describeDiskLoss, readDisks } from '../control/disk-loss.ts'
import { repeat } from '#runtime/repeat.ts'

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
  repeat({ everyMs: pollIntervalMs, immediate: true, signal }, poll)
  try {
    await Promise.race([waitUntilWorldReady(world, { ...options, signal }), failure.promise])
  } finally {
    over.abort()
  }
}

async function findDiskLoss(world: ReferenceWorld): Promise<Error | null> {
  // Cold standby restores automatically.
  if (isCold(world.topology.pattern)) return null
  for (const view of dataSetViews(world)) {
    const disks = await readDisks(view)
    const message = disks.unreachable.length === 0 ? await describeDiskLoss(view, disks) : null
    if (message !== null) return new DecisionNeeded(message)
  }
  return null
}
