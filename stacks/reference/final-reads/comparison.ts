// Options, retries and error handling shared by the cross-region store comparisons.
import type { StoreName } from '#protocol/reference/stores.ts'
import { type Layout } from '#protocol/layout.ts'
import { regionsWith } from '#protocol/reference/hosts.ts'
import type { Region } from '#protocol/sites.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { StoreAgreement } from '#protocol/journal.ts'
import { Interrupted, throwIfInterrupted, retryUntilSuccess } from '#runtime/wait.ts'
import type { Differences } from './differences.ts'
import type { RegionPostgres, Row } from './region-postgres.ts'
import type { EntityStores } from './entity.ts'

export interface ComparisonOptions {
  readonly view: EntityStores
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

/** Runs a query, retrying on failure. @throws Interrupted if the signal is aborted before or during the query */
export async function queryWithRetry(
  { retryTimeoutMs: answerWithinMs, signal, note }: ComparisonOptions,
  ...query: Query
): Promise<readonly Row[]> {
  const [postgres, text, values] = query
  throwIfInterrupted(signal)
  return retryUntilSuccess(() => postgres.query(text, values), answerWithinMs, signal, note).catch((error: unknown) => {
    throw storeReadError(`Postgres of ${postgres.region}`, error)
  })
}

/** Adds the store's name to an error. Returns `Interrupted` unchanged. */
export function storeReadError(store: string, error: unknown): Error {
  return error instanceof Interrupted
    ? error
    : new Error(`${store} was not read: ${messageOf(error)}`, { cause: error })
}

type Query = readonly [postgres: RegionPostgres, text: string, values?: readonly unknown[]]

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
  compared: ComparisonProgress,
  compare: () => Promise<void>,
): Promise<StoreAgreement> {
  try {
    await compare()
  } catch (error) {
    compared.unread.push(messageOf(error))
  }
  const { regions, rows, differences, unread } = compared
  const reason = unread.length === 0 ? null : unread.join('; ')
  const { count: differing, sentences, writes } = differences
  return { store, regions, rows, differing, differences: sentences, orders: writes, unread: reason }
}
