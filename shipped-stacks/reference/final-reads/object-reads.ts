// Checks after a drill which of the attachments listed in Postgres are intact in each region's object store.
import {
  attachment,
  type Attachment,
  attachmentBucket,
  findAttachmentsReply,
  type FindAttachmentsReply,
} from '#services/shared/reference/attachments.ts'
import type { Region } from '#schema/topology/sites.ts'
import { retryUntilSuccess, waitUntil } from '#util/wait.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import { queryObjectStore, readObjectStoreStatus } from '../control/object-stores.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import { type ComparisonOptions, noPrimaryMessage, runComparison } from './comparison.ts'
import { type DerivedReader, type StoreReadRequest, type StoreReadResult, withRegionInError } from './derived-reader.ts'
import { RegionPostgres } from './region-postgres.ts'

const batchSize = 500

/** Reads the attachment rows of these orders from the primary. @throws Error if the query fails */
async function attachmentsOf(
  view: DataSetView,
  primary: Region,
  ids: readonly string[],
): Promise<readonly Attachment[]> {
  await using postgres = new RegionPostgres(view, primary)
  const text = 'SELECT order_id AS "orderId", epoch, sha256 FROM attachments WHERE order_id = ANY($1::uuid[])'
  return (await postgres.query(text, [ids])).map((row) => attachment.parse(row))
}

/** Returns the attachments that are intact in a region's store. @throws Error if the store does not respond */
async function findIntactAttachments(
  view: DataSetView,
  region: Region,
  all: readonly Attachment[],
): Promise<FindAttachmentsReply> {
  const found: FindAttachmentsReply = []
  for (let first = 0; first < all.length; first += batchSize) {
    const body = { dataSet: view.dataSet.name, wanted: all.slice(first, first + batchSize) }
    const call = { method: 'POST', path: '/attachments/find', body, reply: findAttachmentsReply } as const
    found.push(...(await queryObjectStore(view.world, region, call)))
  }
  return found
}

/** Whether replication to or from a region is pending. Lag alone is not enough: peers overestimate a wiped store. */
async function awaitsCopies(view: DataSetView, region: Region, live: readonly Region[]): Promise<boolean> {
  const { behindMs, caughtUpWith } = await readObjectStoreStatus(view.world, region, attachmentBucket)
  const isFilling = live.some((other) => other !== region && !caughtUpWith.includes(other))
  return isFilling || Object.values(behindMs).some((ms) => ms > 0)
}

export class ObjectReads implements DerivedReader {
  #rows: readonly Attachment[] = []
  #held = new Map<Region, { readonly writeIds: Set<string>; readonly applied: null }>()

  /** Attachments that are present in some regions but not in all. */
  #uneven(): readonly { readonly orderId: string; readonly missingIn: readonly Region[] }[] {
    return this.#rows.flatMap(({ orderId }) => {
      const missingIn = [...this.#held].flatMap(([region, { writeIds }]) => (writeIds.has(orderId) ? [] : [region]))
      return missingIn.length === 0 || missingIn.length === this.#held.size ? [] : [{ orderId, missingIn }]
    })
  }

  async read(wanted: StoreReadRequest, note: (text: string) => void): Promise<StoreReadResult> {
    const { awaitedIds, live, otherIds, primary, signal, withinMs, view } = wanted
    if (primary === null) throw new Error(noPrimaryMessage)
    const withRetry = <Answer>(region: Region, request: () => Promise<Answer>): Promise<Answer> =>
      withRegionInError(region, retryUntilSuccess(request, withinMs, { signal, note }))
    // Ignore objects without a row, because no client can retrieve them.
    this.#rows = await withRetry(primary, () => attachmentsOf(view, primary, [...awaitedIds, ...otherIds]))
    this.#held = new Map(live.map((region) => [region, { writeIds: new Set(), applied: null }]))
    let isCopying = false
    const poll = async (): Promise<readonly string[]> => {
      // Check replication first: an object that is missing after replication was idle will never arrive.
      const awaiting = await Promise.all(
        live.map((region) => withRetry(region, () => awaitsCopies(view, region, live))),
      )
      isCopying = awaiting.includes(true)
      const polls = [...this.#held].map(async ([region, { writeIds }]) => {
        const left = this.#rows.filter(({ orderId }) => !writeIds.has(orderId))
        for (const { orderId } of await withRetry(region, () => findIntactAttachments(view, region, left)))
          writeIds.add(orderId)
      })
      await Promise.all(polls)
      const { length } = this.#uneven()
      return length === 0 ? [] : [`${length} attachments are not in every region yet`]
    }
    const missing = await waitUntil(poll, withinMs, signal, note)
    if (missing.length > 0 && isCopying) throw new Error(`${missing.join()}, and may still arrive`)
    return { held: this.#held, left: [] }
  }

  /** An attachment that is missing in every region counts as data loss, not as a difference. */
  compare(comparing: ComparisonOptions, unread: string | null): Promise<StoreAgreement> {
    return runComparison('objects', comparing, (compared) => {
      compared.regions = [...this.#held.keys()]
      compared.rows = this.#rows.length
      if (unread !== null) throw new Error(unread)
      for (const { orderId, missingIn } of this.#uneven())
        compared.differences.add(
          () => `the attachment of order ${orderId}: missing or damaged in ${missingIn.join(', ')}`,
          orderId,
        )
    })
  }
}
