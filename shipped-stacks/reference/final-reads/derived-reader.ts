// Interface for reading a derived store (Kafka, Redis, object store) in every live region after a drill.
import type { Region } from '#schema/topology/sites.ts'
import { messageOf } from '#util/errors.ts'
import { Interrupted } from '#util/wait.ts'
import type { StoreContents } from '#schema/record/final-reads.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import type { ComparisonOptions } from './comparison.ts'

export interface StoreReadRequest {
  readonly view: DataSetView
  readonly primary: Region | null
  readonly live: readonly Region[]
  /** Writes to wait for. */
  readonly awaitedIds: readonly string[]
  /** Other acknowledged writes to look up, without waiting for them. */
  readonly otherIds: readonly string[]
  /** How long to wait for missing writes, and to retry each failing query. */
  readonly withinMs: number
  readonly signal: AbortSignal
}

export interface StoreReadResult {
  readonly held: ReadonlyMap<Region, StoreContents>
  /** Awaited writes that are still missing in some region. They may still be in the outbox. */
  readonly left: readonly string[]
}

/** The store is too full to accept the missing writes. This capacity limit does not count as a drill failure. */
export class StoreFull extends Error {}

export interface DerivedReader {
  /** @throws Interrupted, StoreFull, or Error if a region's store cannot be read */
  read(wanted: StoreReadRequest, note: (text: string) => void): Promise<StoreReadResult>
  /**
   * Call after `read`. Never rejects: errors are reported in the result.
   * @param unread the reason why `read` failed; null if it succeeded
   */
  compare(comparing: ComparisonOptions, unread: string | null): Promise<StoreAgreement>
}

/** A progress message; empty if no write is pending. */
export function describePending(store: string, pendingIds: readonly string[]): readonly string[] {
  return pendingIds.length === 0 ? [] : [`${store}: ${pendingIds.length} acked writes have not arrived yet`]
}

/** Prefixes any error with the region's name. */
export async function withRegionInError<Result>(region: Region, request: Promise<Result>): Promise<Result> {
  return request.catch((error: unknown) => {
    throw error instanceof Interrupted ? error : new Error(`region ${region}: ${messageOf(error)}`, { cause: error })
  })
}
