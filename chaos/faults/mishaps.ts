// Damage that replication copies to every region: only a backup helps. The heal is the recovery: a restore to the moment before, beside the
// live world. When that moment was is written by the damaging transaction itself, as the comment of the table.
import { z } from 'zod'
import { hasEndedBy } from '#protocol/backups.ts'
import { until } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { bringBack, insertMissing, listBackups, primaryOf, runSql } from '#world/view/backups.ts'
import { between, readLedger } from '#world/view/wan-calls.ts'
import { FaultUnproven, NothingToBreak, type FaultHandler } from '../fault.ts'
import { needsBackups } from './backup-faults.ts'

const comment = z.union([
  z.object({ fault: z.string(), rows: z.number(), beforeMs: z.number() }),
  z.object({ fault: z.string(), rows: z.number(), back: z.number(), found: z.number(), label: z.string() }),
])

/** Null: nothing of this fault has reached the table. */
async function commentOf(world: RunningWorld, id: string): Promise<z.infer<typeof comment> | null> {
  const text = await runSql(world, await primaryOf(world), `SELECT obj_description('orders'::regclass)`)
  const said = text === '' ? null : comment.parse(JSON.parse(text))
  return said?.fault === id ? said : null
}

const backupWithinMs = 30_000

async function lacksBackup(world: RunningWorld): Promise<readonly string[]> {
  // Its heal brings them back.
  if ((await readLedger(world)).some(({ kind }) => kind === 'backups-deleted')) return []
  const primary = await primaryOf(world)
  const now = 'SELECT max(epoch), floor(extract(epoch FROM now()) * 1000) FROM firedrill.epoch'
  const [epoch, nowMs = 0] = (await runSql(world, primary, now)).split('|').map(Number)
  const { backups } = await listBackups(world, primary)
  return backups.some((each) => each.epoch === epoch && hasEndedBy(each, nowMs)) ? [] : [`none of epoch ${epoch}`]
}

const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`

/** Runs PL/pgSQL that sets `touched`, and keeps what it did. @param values of the comment beside `fault`, as arguments of json_build_object */
function commented(id: string, statements: string, values: string): string {
  const text = `json_build_object('fault', ${literal(id)}, ${values})::text`
  return `DO $do$ DECLARE touched bigint; BEGIN ${statements}; EXECUTE format('COMMENT ON TABLE orders IS %L', ${text}); END $do$`
}

interface Mishap {
  /** PL/pgSQL; each sets `touched` to the number of orders that it has changed. */
  readonly damage: string
  readonly repair: string
  /** What the orders have lost, and what they have got back. */
  readonly lost: (rows: number) => string
  readonly back: (rows: number) => string
}

function handlerFor({ damage, repair, lost, back }: Mishap) {
  return {
    ...needsBackups,
    touches: () => ['table orders'],
    movesRole: 'never',
    holds: () => ['broken:table orders'],
    detail: () => ({}),

    // Right after a failover there is none yet, and nothing could be brought back.
    async survey(world) {
      const missing = await until(() => lacksBackup(world), backupWithinMs, new AbortController().signal)
      if (missing.length > 0) throw new NothingToBreak(`expected a backup to recover from, saw ${missing.join()}`)
      return {}
    },

    async inject(world, { id }) {
      const primary = await primaryOf(world)
      // The time is cut to whole milliseconds, and must still be after each commit that the damage has seen.
      const now = `'beforeMs', floor(extract(epoch FROM clock_timestamp()) * 1000)`
      const sql = commented(id, `${damage}; PERFORM pg_sleep(0.002)`, `'rows', touched, ${now}`)
      const effect = await between(world, () => runSql(world, primary, sql))
      // The recovery needs this WAL, also if the primary is lost right after.
      await runSql(world, primary, 'SELECT pg_switch_wal()')
      return effect
    },

    async prove(world, { id }) {
      const said = await commentOf(world, id)
      if (said === null || !('beforeMs' in said))
        throw new FaultUnproven('expected the damage in the primary, saw none')
      return `${lost(said.rows)} at ${new Date(said.beforeMs).toISOString()}, in a commit that replication copies`
    },

    async lookCloser(world, { id }) {
      const said = await commentOf(world, id)
      return said !== null && 'beforeMs' in said ? null : 'the primary does not have the damage'
    },

    async heal(world, { id }) {
      const said = await commentOf(world, id)
      if (said === null || !('beforeMs' in said)) return
      const values = (label: string): string =>
        `'rows', ${said.rows}, 'back', touched, 'found', (SELECT count(*) FROM earlier), 'label', ${literal(label)}`
      await bringBack(world, said.beforeMs, (label) => commented(id, repair, values(label)))
    },

    async isHealed(world, { id }) {
      const said = await commentOf(world, id)
      if (said === null) return 'the primary does not have the damage'
      if (!('back' in said)) return null
      const gone = said.found < said.rows ? `; ${said.rows - said.found} were not in the restore, and are LOST` : ''
      return `${lost(said.rows)}; ${back(said.back)}, from backup ${said.label} and the WAL after it${gone}`
    },
  } satisfies Partial<FaultHandler>
}

const counted = 'GET DIAGNOSTICS touched = ROW_COUNT'

export const badDelete: FaultHandler<'bad-delete'> = {
  ...handlerFor({
    damage: `DELETE FROM orders; ${counted}`,
    repair: `${insertMissing}; ${counted}`,
    lost: (rows) => `${rows} orders were deleted`,
    back: (rows) => `${rows} are back`,
  }),
  summary: 'somebody deletes every order; the heal brings them back by a point-in-time restore',
  expected: () => 'reads of earlier orders fail in every region, and writes go on; no failover helps',
}

export const badDeploy: FaultHandler<'bad-deploy'> = {
  ...handlerFor({
    damage: 'ALTER TABLE orders DROP COLUMN item; touched := count(*) FROM orders',
    repair: `ALTER TABLE orders ADD COLUMN item text; GRANT INSERT (item) ON orders TO app;
      UPDATE orders SET item = "order"->>'item' FROM earlier WHERE id = ("order"->>'id')::uuid; ${counted};
      ALTER TABLE orders ALTER COLUMN item SET NOT NULL`,
    lost: (rows) => `${rows} orders lost their column item`,
    back: (rows) => `${rows} have it back`,
  }),
  summary: 'a migration drops a column that the app needs; the heal brings it back by a point-in-time restore',
  expected: () => 'writes and reads fail in every region; no failover helps',
}
