// Operator errors that replication copies to every region. Healing runs a point-in-time restore next to the live database.
// The damaging transaction records the recovery target time in the table's comment.
import { z } from 'zod'
import type { FaultKind } from '#protocol/faults.ts'
import type { ReferenceTopology } from '#protocol/reference/topology.ts'
import { hasEndedBy } from '#protocol/reference/backups.ts'
import { waitUntil } from '#runtime/wait.ts'
import { restoreRows, insertMissingRowsSql, listBackups, primaryOf, runSql } from '../control/backups.ts'
import { timeOnWanClock, readLedger } from '#world/wan-calls.ts'
import { FaultUnproven, NothingToBreak, type FaultHandler } from '#chaos/fault.ts'
import { needsBackups } from './backup-faults.ts'
import { ordersView, type ReferenceWorld } from '../control/data-set-view.ts'

const comment = z.union([
  z.object({ fault: z.string(), rows: z.number(), beforeMs: z.number() }),
  z.object({ fault: z.string(), rows: z.number(), back: z.number(), found: z.number(), label: z.string() }),
])

/** Reads this fault's record from the table comment. Returns null if the fault has not changed the table. */
async function commentOf(world: ReferenceWorld, id: string): Promise<z.infer<typeof comment> | null> {
  const text = await runSql(
    ordersView(world),
    await primaryOf(ordersView(world)),
    `SELECT obj_description('orders'::regclass)`,
  )
  const record = text === '' ? null : comment.parse(JSON.parse(text))
  return record?.fault === id ? record : null
}

const backupWithinMs = 30_000

async function lacksBackup(world: ReferenceWorld): Promise<readonly string[]> {
  // Healing that fault will restore the backups.
  if ((await readLedger(world)).some(({ kind }) => kind === 'backups-deleted')) return []
  const primary = await primaryOf(ordersView(world))
  const now = 'SELECT max(epoch), floor(extract(epoch FROM now()) * 1000) FROM firedrill.epoch'
  const [epoch, nowMs = 0] = (await runSql(ordersView(world), primary, now)).split('|').map(Number)
  const { backups } = await listBackups(ordersView(world), primary)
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
      const primary = await primaryOf(ordersView(world))
      // Sleep so that the timestamp, truncated to milliseconds, is later than every commit visible to this transaction.
      const now = `'beforeMs', floor(extract(epoch FROM clock_timestamp()) * 1000)`
      const sql = commented(id, `${damage}; PERFORM pg_sleep(0.002)`, `'rows', touched, ${now}`)
      const effect = await timeOnWanClock(world, () => runSql(ordersView(world), primary, sql))
      // Archive this WAL segment now, because recovery needs it even if the primary fails next.
      await runSql(ordersView(world), primary, 'SELECT pg_switch_wal()')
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
      await restoreRows(ordersView(world), record.beforeMs, (label) => commented(id, repair, values(label)))
    },

    async isHealed(world, { id }) {
      const record = await commentOf(world, id)
      if (record === null) return 'the data on the primary is not damaged'
      if (!('back' in record)) return null
      const gone =
        record.found < record.rows ? `; ${record.rows - record.found} were not in the restore, and are LOST` : ''
      return `${lost(record.rows)}; ${back(record.back)}, from backup ${record.label} and the WAL after it${gone}`
    },
  } satisfies Partial<FaultHandler<FaultKind, ReferenceTopology>>
}

const counted = 'GET DIAGNOSTICS touched = ROW_COUNT'

export const badDelete: FaultHandler<'bad-delete', ReferenceTopology> = {
  ...handlerFor({
    damage: `DELETE FROM orders; ${counted}`,
    repair: `${insertMissingRowsSql}; ${counted}`,
    lost: (rows) => `${rows} orders were deleted`,
    back: (rows) => `${rows} were restored`,
  }),
  summary: 'delete every order; healing recovers them with a point-in-time restore',
  expected: () => 'reads of earlier orders fail in every region while writes continue; a failover does not help',
}

export const badDeploy: FaultHandler<'bad-deploy', ReferenceTopology> = {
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
