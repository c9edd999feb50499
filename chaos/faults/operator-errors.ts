// Operator errors that replication copies to every region. Healing runs a point-in-time restore next to the live database.
// The damaging transaction records the recovery target time in the table's comment.
import { z } from 'zod'
import { hasEndedBy } from '#protocol/backups.ts'
import { waitUntil } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { restoreRows, insertMissingRowsSql, listBackups, primaryOf, runSql } from '#world/view/backups.ts'
import { timeOnWanClock, readLedger } from '#world/view/wan-calls.ts'
import { FaultUnproven, NothingToBreak, type FaultHandler } from '../fault.ts'
import { needsBackups } from './backup-faults.ts'

const comment = z.union([
  z.object({ fault: z.string(), rows: z.number(), beforeMs: z.number() }),
  z.object({ fault: z.string(), rows: z.number(), back: z.number(), found: z.number(), label: z.string() }),
])

/** Reads this fault's record from the table comment. Returns null if the fault has not changed the table. */
async function commentOf(world: RunningWorld, id: string): Promise<z.infer<typeof comment> | null> {
  const text = await runSql(world, await primaryOf(world), `SELECT obj_description('orders'::regclass)`)
  const record = text === '' ? null : comment.parse(JSON.parse(text))
  return record?.fault === id ? record : null
}

const backupWithinMs = 30_000

async function lacksBackup(world: RunningWorld): Promise<readonly string[]> {
  // Healing that fault will restore the backups.
  if ((await readLedger(world)).some(({ kind }) => kind === 'backups-deleted')) return []
  const primary = await primaryOf(world)
  const now = 'SELECT max(epoch), floor(extract(epoch FROM now()) * 1000) FROM firedrill.epoch'
  const [epoch, nowMs = 0] = (await runSql(world, primary, now)).split('|').map(Number)
  const { backups } = await listBackups(world, primary)
  return backups.some((each) => each.epoch === epoch && hasEndedBy(each, nowMs))
    ? []
    : [`no backup exists for epoch ${epoch}`]
}

const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`

/**
 * Builds SQL that runs the PL/pgSQL statements, which must set `touched`, and records the result in the table comment.
 * @param values additional fields of the record, as arguments to json_build_object
 */
function commented(id: string, statements: string, values: string): string {
  const text = `json_build_object('fault', ${literal(id)}, ${values})::text`
  return `DO $do$ DECLARE touched bigint; BEGIN ${statements}; EXECUTE format('COMMENT ON TABLE orders IS %L', ${text}); END $do$`
}

interface OperatorError {
  /** PL/pgSQL; each sets `touched` to the number of orders that it has changed. */
  readonly damage: string
  readonly repair: string
  /** Messages that describe the damage and the repair. */
  readonly lost: (rows: number) => string
  readonly back: (rows: number) => string
}

function handlerFor({ damage, repair, lost, back }: OperatorError) {
  return {
    ...needsBackups,
    touches: () => ['table orders'],
    movesRole: 'never',
    claims: () => ['broken:table orders'],
    detail: () => ({}),

    // A new epoch has no backup at first, so the damage would be unrecoverable.
    async survey(world) {
      const missing = await waitUntil(() => lacksBackup(world), backupWithinMs, new AbortController().signal)
      if (missing.length > 0) throw new NothingToBreak(`the damage would be unrecoverable: ${missing.join()}`)
      return {}
    },

    async inject(world, { id }) {
      const primary = await primaryOf(world)
      // Sleep so that the timestamp, truncated to milliseconds, is later than every commit visible to this transaction.
      const now = `'beforeMs', floor(extract(epoch FROM clock_timestamp()) * 1000)`
      const sql = commented(id, `${damage}; PERFORM pg_sleep(0.002)`, `'rows', touched, ${now}`)
      const effect = await timeOnWanClock(world, () => runSql(world, primary, sql))
      // Archive this WAL segment now, because recovery needs it even if the primary fails next.
      await runSql(world, primary, 'SELECT pg_switch_wal()')
      return effect
    },

    async prove(world, { id }) {
      const record = await commentOf(world, id)
      if (record === null || !('beforeMs' in record))
        throw new FaultUnproven('the damaging transaction is not visible on the primary')
      return `${lost(record.rows)} at ${new Date(record.beforeMs).toISOString()}, in a commit that replication copies`
    },

    async probeEnded(world, { id }) {
      const record = await commentOf(world, id)
      return record !== null && 'beforeMs' in record ? null : 'the data on the primary is not damaged'
    },

    async heal(world, { id }) {
      const record = await commentOf(world, id)
      if (record === null || !('beforeMs' in record)) return
      const values = (label: string): string =>
        `'rows', ${record.rows}, 'back', touched, 'found', (SELECT count(*) FROM earlier), 'label', ${literal(label)}`
      await restoreRows(world, record.beforeMs, (label) => commented(id, repair, values(label)))
    },

    async isHealed(world, { id }) {
      const record = await commentOf(world, id)
      if (record === null) return 'the data on the primary is not damaged'
      if (!('back' in record)) return null
      const gone =
        record.found < record.rows ? `; ${record.rows - record.found} were not in the restore, and are LOST` : ''
      return `${lost(record.rows)}; ${back(record.back)}, from backup ${record.label} and the WAL after it${gone}`
    },
  } satisfies Partial<FaultHandler>
}

const counted = 'GET DIAGNOSTICS touched = ROW_COUNT'

export const badDelete: FaultHandler<'bad-delete'> = {
  ...handlerFor({
    damage: `DELETE FROM orders; ${counted}`,
    repair: `${insertMissingRowsSql}; ${counted}`,
    lost: (rows) => `${rows} orders were deleted`,
    back: (rows) => `${rows} were restored`,
  }),
  summary: 'delete every order; healing recovers them with a point-in-time restore',
  expected: () => 'reads of earlier orders fail in every region while writes continue; a failover does not help',
}

export const badDeploy: FaultHandler<'bad-deploy'> = {
  ...handlerFor({
    damage: 'ALTER TABLE orders DROP COLUMN item; touched := count(*) FROM orders',
    repair: `ALTER TABLE orders ADD COLUMN item text; GRANT INSERT (item) ON orders TO app;
      UPDATE orders SET item = "order"->>'item' FROM earlier WHERE id = ("order"->>'id')::uuid; ${counted};
      ALTER TABLE orders ALTER COLUMN item SET NOT NULL`,
    lost: (rows) => `${rows} orders lost their column item`,
    back: (rows) => `${rows} were repaired`,
  }),
  summary: 'drop a column that the app needs; healing recovers it with a point-in-time restore',
  expected: () => 'writes and reads fail in every region; a failover does not help',
}
