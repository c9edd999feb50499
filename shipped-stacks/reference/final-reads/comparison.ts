// Options, retries and error handling shared by the cross-region store comparisons.
import type { StoreName } from '#services/shared/reference/stores.ts'
import type { Layout } from '#schema/topology/layout.ts'
import { regionsWith } from '#services/shared/reference/hosts.ts'
import type { Region } from '#schema/topology/sites.ts'
import { messageOf } from '#util/errors.ts'
import { Interrupted, retryUntilSuccess, throwIfInterrupted } from '#util/wait.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import { Differences } from './differences.ts'
import type { RegionPostgres, Row } from './region-postgres.ts'

export interface ComparisonOptions {
  readonly view: DataSetView
  readonly primary: Region | null
  readonly live: readonly Region[]
  /** Latest epoch in which an operator accepted data loss, so writes from earlier epochs may be missing; 0 if never. */
  readonly acceptedLossEpoch: number
  /** How long to retry a failing query. */
  readonly retryTimeoutMs: number
  /** Total time per store to wait for differences to resolve. */
  readonly settleWithinMs: number
  readonly signal: AbortSignal
  readonly note: (text: string) => void
}

export const noPrimaryMessage = 'no region is primary in an active epoch'

/** Returns a message for each region that hosts `store` but is down. */
export function describeDownRegions(layout: Layout, store: StoreName, live: readonly Region[]): readonly string[] {
  return regionsWith(layout, store)
    .filter((region) => !live.includes(region))
    .map((region) => `region ${region} is down: none of its containers is running`)
}

/** Retries a read, and adds the store's name to its last error. @throws Interrupted if the signal is aborted */
export async function readWithRetry<Result>(
  { retryTimeoutMs, signal, note }: ComparisonOptions,
  store: string,
  read: () => Promise<Result>,
): Promise<Result> {
  throwIfInterrupted(signal)
  return retryUntilSuccess(read, retryTimeoutMs, { signal, note }).catch((error: unknown) => {
    if (error instanceof Interrupted) throw error
    throw new Error(`${store} was not read: ${messageOf(error)}`, { cause: error })
  })
}

export function queryWithRetry(
  comparing: ComparisonOptions,
  postgres: RegionPostgres,
  text: string,
  values?: readonly unknown[],
): Promise<readonly Row[]> {
  return readWithRetry(comparing, `Postgres of ${postgres.region}`, () => postgres.query(text, values))
}

/** Mutable results of a comparison in progress. */
export interface ComparisonProgress {
  regions: readonly Region[]
  rows: number
  readonly differences: Differences
  /** Errors that prevented some or all regions from being compared. */
  readonly unread: string[]
}

/** Runs a comparison. Never rejects: after an error or Ctrl-C, returns the partial results. */
export async function runComparison(
  store: StoreAgreement['store'],
  { view, live }: ComparisonOptions,
  compare: (compared: ComparisonProgress) => Promise<void> | void,
): Promise<StoreAgreement> {
  const unread = [...describeDownRegions(view.topology, store, live)]
  const compared: ComparisonProgress = { regions: [], rows: 0, differences: new Differences(), unread }
  try {
    await compare(compared)
  } catch (error) {
    unread.push(messageOf(error))
  }
  const { regions, rows, differences } = compared
  const reason = unread.length === 0 ? null : unread.join('; ')
  const { count: differing, sentences, writes } = differences
  return { store, regions, rows, differing, differences: sentences, orders: writes, unread: reason }
}
