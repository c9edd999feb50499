// Whether the making of a world has come to its end. One that was killed before may have members of etcd that never formed a cluster:
// what is made later has to begin it with them, and not to join it.
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { worldFolder } from './host/checkout.ts'
import { liveDrillFile } from './host/world-files.ts'

const fileOf = (world: string): string => join(worldFolder(world), 'unfinished')

/**
 * The last drill of an earlier world of this name is forgotten: the dashboard would show it as this one's.
 * @param made drawn for this world alone, as of `worldVariables`
 */
export async function noteMaking(world: string, made: string): Promise<void> {
  await writeFile(fileOf(world), made)
  await rm(liveDrillFile(world), { force: true })
}

/** Everything of it was ready once. */
export async function noteMade(world: string): Promise<void> {
  await rm(fileOf(world), { force: true })
}

/** False also where another checkout has begun to make it. */
export async function isUnfinished(world: string, made: string): Promise<boolean> {
  return (await readFile(fileOf(world), 'utf8').catch(() => '')) === made
}
