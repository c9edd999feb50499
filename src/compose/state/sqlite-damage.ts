// Runs SQLite's own check after the load. A backup that was inconsistent may still have every written key.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { AppStateEvidence } from '#schema/record/app-state.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import { type Holders, sqliteFilesOf } from './inventory.ts'
import { readSqliteDatabases } from './manifest/sqlite.ts'

/** Pauses the holders meanwhile, because firedrill's own copy of a database that is being written could be torn. */
export async function findDamagedDatabases(
  world: ComposeWorld,
  holders: Holders,
  signal: AbortSignal,
): Promise<NonNullable<AppStateEvidence['damagedDatabases']>> {
  await using cleanup = new AsyncDisposableStack()
  const scratch = await mkdtemp(join(tmpdir(), 'firedrill-manifests-'))
  cleanup.defer(() => rm(scratch, { recursive: true, force: true }))
  const containers = await world.containers()
  const owners = [...holders].filter(([, storage]) => sqliteFilesOf(storage).length > 0)
  const running = owners
    .map(([holder]) => holder)
    .filter((holder) => findContainer(containers, holder)?.state === 'running')
  cleanup.defer(() => world.unpause(running))
  await world.pause(running)
  const findings = await Array.fromAsync(owners, async ([holder, storage]) => {
    const scope = { world, scratch, signal }
    const databases = await readSqliteDatabases(scope, holder, sqliteFilesOf(storage), { withRows: false })
    const service = holder.duplicateOf ?? holder.source
    return [...databases].flatMap(([path, { damage }]) =>
      damage === undefined ? [] : { service, path, finding: world.redact(damage) },
    )
  })
  return findings.flat()
}
