// Operator errors that replication copies to every region. Healing runs a point-in-time restore next to the live database.
// The damaging transaction records the recovery target, an LSN, in the table's comment.
import { z } from 'zod'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { lsn } from '#services/shared/reference/epoch.ts'
import { type Fault, FaultUnproven, NothingToBreak } from '#stacks/plugin.ts'
import { primaryOf, runSql } from '../control/backups.ts'
import { readRecoveryWindows } from '../control/recovery-windows.ts'
import { restoreRows } from '../control/restore.ts'
import { ordersView, type ReferenceWorld } from '../control/data-set-view.ts'
import { needsBackups } from './backup-faults.ts'
import { namedTarget } from './named-target.ts'

const comment = z.union([
  z.object({ fault: z.string(), rows: z.number(), lsn }),
  z.object({ fault: z.string(), rows: z.number(), outcome: z.string() }),
])

async function runOnPrimary(world: ReferenceWorld, sql: string): Promise<string> {
  return runSql(ordersView(world), await primaryOf(ordersView(world)), sql)
}

/** Reads this fault's record from the table comment. Returns null if the fault has not changed the table. */
async function commentOf(world: ReferenceWorld, id: string): Promise<z.infer<typeof comment> | null> {
  const text = await runOnPrimary(world, `SELECT obj_description('orders'::regclass)`)
  const record = text === '' ? null : comment.parse(JSON.parse(text))
  return record?.fault === id ? record : null
}

const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`

interface OperatorError {
  /** PL/pgSQL that sets `touched` to the number of orders that it has changed. */
  readonly damage: string
  /** Completes the sentence "N orders ...". */
  readonly consequence: string
}

function handlerFor({ damage, consequence }: OperatorError) {
  return {
    missingSetting: needsBackups,
    claims: () => ['broken:table orders'],

    async survey(world) {
      const hasBackup = (await readRecoveryWindows(ordersView(world))).some(({ ranges }) => ranges.length > 0)
      // Healing `backups-deleted` brings the backups back.
      if (hasBackup || (await world.wan.readLedger()).some(({ kind }) => kind === 'backups-deleted')) return {}
      throw new NothingToBreak('the damage would be unrecoverable, because no store has a usable backup')
    },

    async inject(world, { id }) {
      const primary = await primaryOf(ordersView(world))
      // This LSN is after the commit of every damaged row, and not after this transaction's commit.
      const record = `json_build_object('fault', ${literal(id)}, 'rows', touched, 'lsn', pg_current_wal_insert_lsn())`
      const block = `DECLARE touched bigint; BEGIN ${damage}; EXECUTE format('COMMENT ON TABLE orders IS %L', ${record}); END`
      return world.wan.time(() => runSql(ordersView(world), primary, `DO ${literal(block)}`))
    },

    async prove(world, { id }) {
      const record = await commentOf(world, id)
      if (record === null || !('lsn' in record))
        throw new FaultUnproven('the damaging transaction is not visible on the primary')
      return `${record.rows} orders ${consequence} at LSN ${record.lsn}, in a commit that replication copies`
    },

    async probeEnded(world, { id }) {
      const record = await commentOf(world, id)
      return record !== null && 'lsn' in record ? null : 'the data on the primary is not damaged'
    },

    async heal(world, { id }) {
      const record = await commentOf(world, id)
      if (record === null || !('lsn' in record)) return
      const target = { kind: 'lsn', lsn: record.lsn } as const
      const { tables, columns, errors, label } = await restoreRows(ordersView(world), {
        target,
        tables: ['orders'],
        droppedColumns: true,
      })
      const { restored = 0, present = 0, conflicting = 0 } = tables[0] ?? {}
      const lost = record.rows - restored - present - conflicting
      const outcome = [
        `${columns.length === 0 ? `${restored} were restored` : `${present} were repaired`}, from backup ${label} and the WAL after it`,
        ...(conflicting > 0 ? [`${conflicting} conflict with newer rows and were NOT restored`] : []),
        ...(lost > 0 ? [`${lost} were not in the restore, and are LOST`] : []),
        ...errors,
      ].join('; ')
      const healed = JSON.stringify({ fault: id, rows: record.rows, outcome })
      await runOnPrimary(world, `COMMENT ON TABLE orders IS ${literal(healed)}`)
    },

    async isHealed(world, { id }) {
      const record = await commentOf(world, id)
      if (record === null) return 'the data on the primary is not damaged'
      return 'outcome' in record ? `${record.rows} orders ${consequence}; ${record.outcome}` : null
    },
  } satisfies Partial<Fault<ReferenceTopology>>
}

export const badDelete: Fault<ReferenceTopology> = {
  kind: 'bad-delete',
  traits: { deletesData: true },
  target: namedTarget('table orders'),
  examples: [{ target: 'table orders' }],
  ...handlerFor({
    damage: 'DELETE FROM orders; GET DIAGNOSTICS touched = ROW_COUNT',
    consequence: 'were deleted',
  }),
  summary: 'delete every order; healing recovers them with a point-in-time restore',
}

export const badDeploy: Fault<ReferenceTopology> = {
  kind: 'bad-deploy',
  target: namedTarget('table orders'),
  examples: [{ target: 'table orders' }],
  ...handlerFor({
    damage: 'ALTER TABLE orders DROP COLUMN item; touched := count(*) FROM orders',
    consequence: 'lost their column item',
  }),
  summary: 'drop a column that the app needs; healing recovers it with a point-in-time restore',
}
