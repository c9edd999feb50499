// Restarts the services that use the managed database. This happens only outside the load, so it never counts as a recovery.
import { appsOf, stackOfWorld, waitLimitMs } from '#harness/registry.ts'
import type { AppRestart } from '#schema/evidence.ts'
import { waitUntil } from '#util/wait.ts'
import { hasContainers, type RunningWorld } from '#world/running-world.ts'
import type { Progress } from '../progress.ts'

/** An app that ignores SIGTERM, or waits for hung requests, would take Docker's default of 10 s at every restart. */
const graceSeconds = 2
const readyWithinMs = 30_000

interface RestartContext {
  readonly world: RunningWorld
  readonly progress: Progress
  readonly signal: AbortSignal
}

/**
 * Also starts an app that has crashed, and waits until the workload succeeds. If it does not, the check that follows
 * reports why.
 * @returns the restart; empty if the stack has no apps
 * @throws Interrupted
 */
export async function restartApps(
  { world, progress, signal }: RestartContext,
  when: AppRestart['when'],
  reason: string,
): Promise<readonly AppRestart[]> {
  const apps = appsOf(world.topology)
  if (apps.length === 0 || !hasContainers(world)) return []
  const startMs = performance.now()
  await progress.step(`Restart ${apps.map(({ service }) => service).join(', ')}: ${reason}`, async (note) => {
    try {
      await world.stop(apps, graceSeconds)
    } finally {
      await world.start(apps, 'normal')
    }
    await waitUntil(() => tryWorkload(world), waitLimitMs(world.topology, 'steady', readyWithinMs), signal, note)
  })
  return [{ when, reason, durationMs: Math.round(performance.now() - startMs) }]
}

/** Returns a message for each client area whose request fails. */
export async function tryWorkload(world: RunningWorld): Promise<readonly string[]> {
  return (await stackOfWorld(world).tryWorkload?.(world)) ?? []
}
