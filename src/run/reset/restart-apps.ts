// Restarts the services that use the managed database. This happens only outside the load, so it never counts as a recovery.
import { edgesOf } from '#judge/measure/services/dependencies.ts'
import { findAffectedServices, type RecoveryRecord } from '#judge/measure/services/services.ts'
import { appsOf, describeStack, waitLimitMs, monitoredServicesOf } from '#extensions/registry.ts'
import type { EffectEvidence } from '#schema/load/effect.ts'
import { trialCall } from '#schema/load/trial.ts'
import type { AppRestart } from '#schema/record/evidence.ts'
import { loadAreasOf } from '#schema/topology/layout.ts'
import { waitUntil } from '#util/wait.ts'
import { hasContainers, type RunningWorld } from '#world/running-world.ts'
import type { Progress } from '#extensions/progress.ts'

/**
 * The time that an app gets to stop. One that ignores SIGTERM, or waits for hung requests, would take Docker's default
 * of 10 s at every restart.
 */
const graceSeconds = 2
const readyWithinMs = 30_000

export interface RestartContext {
  readonly world: RunningWorld
  readonly progress: Progress
  readonly signal: AbortSignal
  /** An upper bound of the time that the apps need to start. A restart of all of them updates it. */
  readonly startup?: { durationMs: number }
}

/**
 * Restarts the apps, including any that have crashed, and waits until the workload succeeds. If it does not, the check
 * that follows reports why.
 * @returns the restart; empty if the stack has no apps
 * @throws Interrupted
 */
export async function restartApps(
  { world, progress, signal, startup }: RestartContext,
  when: AppRestart['when'],
  reason: string,
  apps = appsOf(world.topology),
): Promise<readonly AppRestart[]> {
  if (apps.length === 0 || !hasContainers(world)) return []
  const startMs = performance.now()
  await progress.step(`Restart ${apps.map(({ service }) => service).join(', ')}: ${reason}`, async (note) => {
    try {
      await world.stop(apps, graceSeconds, 'firedrill')
    } finally {
      await world.start(apps, 'normal')
    }
    await waitUntil(() => tryWorkload(world), waitLimitMs(world.topology, 'steady', readyWithinMs), signal, note)
  })
  const durationMs = Math.round(performance.now() - startMs)
  if (startup !== undefined && apps.length === appsOf(world.topology).length) startup.durationMs = durationMs
  return [{ when, reason, durationMs }]
}

/**
 * Restarts the apps of a workload that fails, and records for the diagnosis whether that has cured it.
 * @param trial the test that has failed
 * @throws Interrupted
 */
export async function restartAndRetest(
  context: RestartContext,
  reason: string,
  apps = appsOf(context.world.topology),
  trial = { withSetup: false },
): Promise<readonly AppRestart[]> {
  const [restart] = await restartApps(context, 'after', reason, apps)
  if (restart === undefined) return []
  const problems = await context.progress.step('Test the workload', () => tryWorkload(context.world, trial))
  return [{ ...restart, retest: { services: apps.map(({ service }) => service), hasPassed: problems.length === 0 } }]
}

/** Whether the job of the write that was looked up last was never done. */
function haveJobsStopped(effects: EffectEvidence | undefined): boolean {
  return Object.values(effects?.byKey ?? {}).at(-1)?.foundNs === null
}

/**
 * Restarts the services that have not recovered, or the next drill would take their symptoms for normal behavior. Never
 * rejects.
 */
export async function restartAffectedServices(
  context: RestartContext,
  record: RecoveryRecord,
  { hasReconnected }: { readonly hasReconnected?: true },
): Promise<readonly AppRestart[]> {
  if (context.signal.aborted) return []
  const { evidence } = record
  const haveAppsRestarted = (evidence.restarts ?? []).length > 0
  const names = findAffectedServices(record, { isServing: !haveAppsRestarted }).flatMap(({ name, isStore, hasEnded }) =>
    isStore || hasEnded ? [] : name,
  )
  // After a reconnect, successful requests have shown that every service which receives calls works again. That does
  // not cover workers, which receive no calls.
  const proven = hasReconnected ? edgesOf(evidence).map(({ callee }) => callee) : []
  const services = monitoredServicesOf(context.world.topology).filter(
    ({ service, isApp }) => names.includes(service) && !(isApp && haveAppsRestarted) && !proven.includes(service),
  )
  const reason = 'its symptoms remained'
  // Only the full test waits for a job. Without an effect, nothing shows whether a worker is cured.
  const restarts = haveJobsStopped(evidence.effects)
    ? restartAndRetest(context, reason, services, { withSetup: true })
    : restartApps(context, 'after', reason, services)
  return restarts.catch(() => [])
}

/**
 * Whether the workload keeps failing the full test that a new world must pass, including its setup and its background
 * job.
 * @throws Interrupted
 */
export async function staysBroken({ world, progress, signal }: RestartContext): Promise<boolean> {
  const poll = () => tryWorkload(world, { withSetup: true })
  return (await progress.step('Test the workload', (note) => waitUntil(poll, readyWithinMs, signal, note))).length > 0
}

/** Sends the workload's requests once from each area that has users, and returns a message for each area in which they fail. */
export async function tryWorkload(world: RunningWorld, body = { withSetup: false }): Promise<readonly string[]> {
  const call = trialCall(body, describeStack(world.topology).defaults.timeout)
  const problems = loadAreasOf(world.topology).map(async (area) => {
    const reply = await world.gateway.control(`client.${area}`, call).catch(() => null)
    return reply?.problem === null ? [] : `requests from ${area} fail`
  })
  return (await Promise.all(problems)).flat()
}
