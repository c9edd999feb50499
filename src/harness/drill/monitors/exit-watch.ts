// Notices the apps that exit on their own while no load runs. A restart policy would otherwise hide a late crash.
import { appsOf } from '#harness/registry.ts'
import { includesTarget, targetName } from '#schema/service.ts'
import type { DockerEvent, RunningWorld } from '#world/running-world.ts'

export interface ExitWatch extends Disposable {
  /** Returns the exits since the previous call. */
  take(): readonly DockerEvent[]
}

export async function watchExits(world: RunningWorld): Promise<ExitWatch> {
  const apps = appsOf(world.topology)
  const exits: DockerEvent[] = []
  const signalled = new Set<string>()
  const onEvent = (event: DockerEvent): void => {
    if (!includesTarget(apps, event)) return
    if (event.action === 'kill') signalled.add(targetName(event))
    if (event.action === 'die' && !signalled.delete(targetName(event))) exits.push(event)
  }
  const stream = apps.length === 0 ? undefined : await world.events(null, onEvent)
  return { take: () => exits.splice(0), [Symbol.dispose]: () => stream?.close() }
}
