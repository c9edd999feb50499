// Compares Postgres across regions: all rows and columns, including rows from earlier drills.
import { agentCommandBody, awaitLsnReply } from '#services/shared/reference/agent.ts'
import type { Region } from '#schema/topology/sites.ts'
import { messageOf } from '#util/errors.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import {
  type ComparisonOptions,
  type ComparisonProgress,
  noPrimaryMessage,
  queryWithRetry,
  runComparison,
} from './comparison.ts'
import { comparedTables, postgresTableCopy } from './postgres-copy.ts'
import { RegionPostgres } from './region-postgres.ts'
import { createRecheck } from './settling.ts'
import { compareTable, type TableCopy } from './table-comparison.ts'

const rowsAtATime = 5000
const reachWithinMs = 10_000

export async function comparePostgres(comparing: ComparisonOptions): Promise<StoreAgreement> {
  return runComparison('postgres', comparing, (compared) => compareTables(comparing, compared))
}

async function compareTables(comparing: ComparisonOptions, compared: ComparisonProgress): Promise<void> {
  const { primary, live, view, settleWithinMs, signal, note } = comparing
  if (primary === null) throw new Error(noPrimaryMessage)
  await using open = new AsyncDisposableStack()
  const session = (region: Region): RegionPostgres => open.use(new RegionPostgres(view, region))
  const ofPrimary = session(primary)
  const standbys = await caughtUpStandbys(
    comparing,
    ofPrimary,
    live.filter((region) => region !== primary),
    compared,
  )
  const sessions = [ofPrimary, ...standbys.map((region) => session(region))]
  compared.regions = sessions.map(({ region }) => region).toSorted()
  if (sessions.length < 2) return
  const settle = createRecheck(settleWithinMs, signal, note)
  for (const table of comparedTables) {
    const copies = sessions.map((postgres): TableCopy =>
      postgresTableCopy(table, postgres.region, (text, values) => queryWithRetry(comparing, postgres, text, values)),
    )
    compared.rows += await compareTable({
      table: table.name,
      copies: copies.toSorted((left, right) => (left.region < right.region ? -1 : 1)),
      rowsAtATime,
      differences: compared.differences,
      settle,
      catchUp: async () => catchUp(comparing, ofPrimary, standbys),
      note: (rows) => note(`${table.name}: ${rows} rows compared`),
    })
  }
}

/** Returns the standbys that catch up with the primary's current LSN. Records an error in `unread` for each other one. */
async function caughtUpStandbys(
  comparing: ComparisonOptions,
  primary: RegionPostgres,
  standbys: readonly Region[],
  { unread }: ComparisonProgress,
): Promise<readonly Region[]> {
  const lsn = await flushLsn(comparing, primary)
  const found = await Promise.all(
    standbys.map(async (region) => {
      try {
        await waitForReplay(comparing, region, lsn)
        return [region]
      } catch (error) {
        unread.push(messageOf(error))
        return []
      }
    }),
  )
  return found.flat()
}

async function catchUp(
  comparing: ComparisonOptions,
  primary: RegionPostgres,
  standbys: readonly Region[],
): Promise<void> {
  const lsn = await flushLsn(comparing, primary)
  await Promise.all(standbys.map((region) => waitForReplay(comparing, region, lsn)))
}

/** The flush LSN covers every row that is visible on the primary. */
async function flushLsn(comparing: ComparisonOptions, primary: RegionPostgres): Promise<string> {
  const [row] = await queryWithRetry(comparing, primary, 'SELECT pg_current_wal_flush_lsn()::text AS lsn')
  return String(row?.['lsn'])
}

/** @throws Error if the node does not replay `lsn` in time */
async function waitForReplay({ view }: ComparisonOptions, region: Region, lsn: string): Promise<void> {
  const body = agentCommandBody(view.dataSet.name, { lsn, withinMs: reachWithinMs })
  const call = { method: 'POST', path: '/reach', body, reply: awaitLsnReply, timeoutMs: reachWithinMs + 2000 } as const
  const { reached } = await view.control(`postgres.${region}`, call).catch((error: unknown) => {
    throw new Error(`could not check whether Postgres in region ${region} has replayed ${lsn}: ${messageOf(error)}`, {
      cause: error,
    })
  })
  if (!reached) throw new Error(`Postgres in region ${region} did not replay ${lsn} within ${reachWithinMs / 1000} s`)
}
