// What is asked of a derived store before a drill and at its end, in every live region.
import type { Region } from '#protocol/sites.ts'
import { messageOf } from '#runtime/message-of.ts'
import { Interrupted } from '#runtime/wait.ts'
import type { Held, StoreAgreement } from '../record/record.ts'
import type { Comparing } from './comparing.ts'
import type { EntityStores } from './entity.ts'

export interface Wanted {
  readonly world: EntityStores
  readonly primary: Region | null
  readonly live: readonly Region[]
  /** Writes that are waited for. */
  readonly awaitedIds: readonly string[]
  /** Other acked ones: looked for, and not waited for. */
  readonly otherIds: readonly string[]
  /** For what is missing, and for each question that fails. */
  readonly withinMs: number
  readonly signal: AbortSignal
}

export interface Read {
  readonly held: ReadonlyMap<Region, Held>
  /** Awaited writes that some region still lacks, and that the outbox may bring. */
  readonly left: readonly string[]
}

/** It has no room for what is missing. Its own limit, and no failure of the drill. */
export class StoreFull extends Error {}

export interface DerivedReader extends AsyncDisposable {
  /** @throws Interrupted, StoreFull, and Error if a region's can't be read */
  read(wanted: Wanted, note: (text: string) => void): Promise<Read>
  /**
   * After the read. Never rejects: what could not be compared says so.
   * @param unread why it was not read; null: it was
   */
  compare(comparing: Comparing, unread: string | null): Promise<StoreAgreement>
}

/**
 * Notes what earlier drills have left in a store, so that it does not count for the next one.
 * @returns what makes its reader, after that drill
 * @throws Error if the store does not answer in one of `regions`
 */
export type PrepareReader = (
  world: EntityStores,
  primary: Region,
  regions: readonly Region[],
) => Promise<() => DerivedReader>

/** Names the region in what goes wrong. */
export async function ofRegion<Answer>(region: Region, asking: Promise<Answer>): Promise<Answer> {
  return asking.catch((error: unknown) => {
    throw error instanceof Interrupted ? error : new Error(`region ${region}: ${messageOf(error)}`, { cause: error })
  })
}
