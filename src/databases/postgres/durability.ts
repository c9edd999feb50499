// A killed server's files stay in the kernel's cache, so `fsync=off` loses nothing until the host fails.
// Source: "Non-Durable Settings" in the PostgreSQL manual.
import type { Durability, LossySetting } from '#schema/faults/crash.ts'

/** A role's or a database's setting overrides the server's. */
const isAsynchronous = `SELECT (current_setting('synchronous_commit') = 'off' OR EXISTS (
  SELECT FROM pg_db_role_setting, unnest(setconfig) AS setting WHERE setting ~* '^synchronous_commit=(off|false|no|0)$'))::text`
export const listUnlogged = `SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND relpersistence = 'u'`
/** Returns no row if the user may not read the setting `data_directory`. */
const showFolder = `SELECT setting FROM pg_settings WHERE name = 'data_directory'`

export async function readDurability(select: (query: string) => Promise<readonly string[]>): Promise<Durability> {
  const lossySettings: LossySetting[] = []
  if ((await select(isAsynchronous))[0] === 'true')
    lossySettings.push({
      setting: 'synchronous_commit = off',
      consequence: 'acknowledges a commit before it has written it',
      remedy: 'Set synchronous_commit = on, which makes each commit wait for the disk.',
    })
  const tables = await select(listUnlogged)
  if (tables.length > 0)
    lossySettings.push({
      setting: `unlogged tables (${tables.join(', ')})`,
      consequence: 'empties those tables after a crash',
      remedy: 'Run ALTER TABLE ... SET LOGGED, which locks the table while it rewrites it.',
    })
  return { lossySettings, dataFolder: (await select(showFolder))[0] }
}
