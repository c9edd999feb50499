// A world that exists only while a command uses it.
import { listWorlds } from '#world/docker/world-containers.ts'
import { removeWorld } from '#world/down.ts'
import { EnvironmentError } from '#util/errors.ts'
import { WorldManager } from './world-manager.ts'

interface TemporaryWorld {
  readonly name: string
  readonly doing: string
  readonly interrupted: AbortSignal
  /** The command generated the name, so an unlocked world that has it was left by a killed attempt. */
  readonly isOwnName?: true
}

/** The world is removed however `use` ends. @throws EnvironmentError if the name is taken */
export async function withTemporaryWorld(
  { name, doing, interrupted, isOwnName }: TemporaryWorld,
  use: (manager: WorldManager) => Promise<void>,
): Promise<void> {
  await using manager = await WorldManager.open({ world: name, doing, interrupted, isTemporary: true })
  const { engine, lock } = manager
  if (isOwnName !== true && (await listWorlds(engine.docker)).includes(name))
    throw new EnvironmentError(
      `world ${name} already exists, but this command creates its own; choose another name with --world, or run ./firedrill down --world ${name}`,
    )
  try {
    await use(manager)
  } finally {
    await manager.disconnect()
    await lock.claim()
    await removeWorld(engine.docker, name)
  }
}
