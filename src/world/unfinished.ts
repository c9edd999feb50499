// Tracks whether a world's creation completed. If it was interrupted, the stack may never have formed a cluster, and
// recreated members must bootstrap one instead of joining.
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { liveDrillFile, worldFolder } from './host/checkout.ts'

const fileOf = (world: string): string => join(worldFolder(world), 'unfinished')

/**
 * Marks the world as unfinished. Also deletes the drill state of any earlier world with this name, so that the
 * dashboard does not show it.
 */
export async function markCreationStarted(world: string, creationId: string): Promise<void> {
  await writeFile(fileOf(world), creationId)
  await rm(liveDrillFile(world), { force: true })
}

/** Call once the world has become ready. */
export async function markCreationFinished(world: string): Promise<void> {
  await rm(fileOf(world), { force: true })
}

/** Always false for a world that another installation created. */
export async function isUnfinished(world: string, creationId: string): Promise<boolean> {
  return (await readFile(fileOf(world), 'utf8').catch(() => '')) === creationId
}
