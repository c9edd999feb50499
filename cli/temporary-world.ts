// A world that exists only while a command uses it.
import type { Runbook } from '#protocol/runbook.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { removeWorld } from '#world/down.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { hostConfig, printNotice } from './shared.ts'
import { WorldManager } from './world-manager.ts'

interface TemporaryWorld {
  readonly name: string
  readonly doing: string
  readonly interrupted: AbortSignal
  /** The command generated the name, so an unlocked world that has it was left by a killed attempt. */
  readonly isOwnName?: true
}

/** `ready` starts the world, which is removed however `use` ends. @throws EnvironmentError if the name is taken */
export async function withTemporaryWorld(
  { name, doing, interrupted, isOwnName }: TemporaryWorld,
  use: (
    ready: (plan: Runbook | Pick<Runbook, 'topology'>) => Promise<RunningWorld>,
    signal: AbortSignal,
    lost: AbortSignal,
  ) => Promise<void>,
): Promise<void> {
  const engine = await connectEngine(hostConfig(), printNotice)
  await using manager = await WorldManager.open({ engine, world: name, doing, interrupted })
  if (isOwnName !== true && (await listWorlds(engine.docker)).includes(name))
    throw new EnvironmentError(
      `world ${name} already exists, but this command creates its own; choose another name with --world, or run ./firedrill down --world ${name}`,
    )
  const { lock, signal } = manager
  try {
    await use((plan) => manager.ready(plan.topology, 'method' in plan ? plan : undefined), signal, lock.lost)
  } finally {
    await manager.disconnect()
    await lock.claim()
    await removeWorld(engine.docker, name)
  }
}
