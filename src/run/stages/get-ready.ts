// Checks that a drill can begin, and records the initial state of the world.
import { Interrupted, throwIfInterrupted } from '#util/wait.ts'
import { hasContainers } from '#world/running-world.ts'
import type { DrillOptions } from '../drill-options.ts'
import { refreshLogins } from '../observers/login-observer.ts'
import { DrillRefused, runPreflight } from '../reset/preflight.ts'
import { emptyDnsCaches } from '../reset/repair-apps.ts'
import { createTargetScopes } from '../steps/custom-steps.ts'
import { requireMonitors } from '../steps/probe-waits.ts'

export type Readiness = Awaited<ReturnType<typeof prepareWorld>>

/** @throws DrillRefused, also on Ctrl-C */
export async function getReady(options: DrillOptions): Promise<Readiness> {
  try {
    return await prepareWorld(options)
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error
    throw new DrillRefused(`${error.message} before the drill began: nothing was injected`, { cause: error })
  }
}

/** Compiles Porcupine first, so that the build disturbs no measurement and cannot fail after the drill. */
async function prepareWorld(options: DrillOptions) {
  const { world, loaded, progress, signal } = options
  const needsPorcupine = loaded.runbook.load.workload === 'register' && hasContainers(world)
  const building = needsPorcupine ? world.prepareJob('porcupine', signal) : undefined
  const porcupine = await building?.finally(() => throwIfInterrupted(signal))
  const title = `Check that the ${world.topology.hasNoContainers ? 'system' : 'world'} is healthy`
  const baseline = await progress.step(title, async (note) => {
    const initial = await runPreflight(world, loaded, note, signal)
    await requireMonitors(createTargetScopes(options)('wait-for'), loaded, signal)
    await refreshLogins(world, loaded.runbook)
    return initial
  })
  const restarts = [...(options.case?.restarts ?? [])]
  // Empty the DNS caches last. The health check can take so long that newly cached addresses would be about to expire.
  restarts.push(...(await emptyDnsCaches(options, loaded.runbook)))
  return { porcupine, restarts, ...baseline }
}
