// The object stores at the end of a drill: which of the attachments that Postgres names each of them has, whole.
import { attachment, attachmentBucket, type Attachment, findReply, type FindReply } from '#protocol/attachments.ts'
import type { Region } from '#protocol/sites.ts'
import { until, untilAnswered } from '#runtime/wait.ts'
import { askStore, storeOf } from '#world/view/object-stores.ts'
import type { StoreAgreement } from '../record/record.ts'
import { absent, agreementOf, type Comparing, noPrimary } from './comparing.ts'
import { type DerivedReader, ofRegion, type PrepareReader, type Read, type Wanted } from './derived-reader.ts'
import { Differences } from './differences.ts'
import { RegionPostgres, type StoresOf } from './region-postgres.ts'

const atATime = 500

/** The rows that the primary has of these orders. @throws Error if it can't be asked */
async function attachmentsOf(world: StoresOf, primary: Region, ids: readonly string[]): Promise<readonly Attachment[]> {
  await using postgres = new RegionPostgres(world, primary)
  const text = 'SELECT order_id AS "orderId", epoch, sha256 FROM attachments WHERE order_id = ANY($1::uuid[])'
  return (await postgres.ask(text, [ids])).map((row) => attachment.parse(row))
}

/** Those that a region's store has, whole. @throws Error if it does not answer */
export async function foundIn(world: StoresOf, region: Region, all: readonly Attachment[]): Promise<FindReply> {
  const found: FindReply = []
  for (let first = 0; first < all.length; first += atATime) {
    const body = { dataSet: world.dataSet.name, wanted: all.slice(first, first + atATime) }
    found.push(
      ...(await askStore(world, region, { method: 'POST', path: '/attachments/find', body, reply: findReply })),
    )
  }
  return found
}

/** Whether a copy to or from a region may be due. Of a store that was emptied, the others know only how far it once was. */
async function awaitsCopies(world: StoresOf, region: Region, live: readonly Region[]): Promise<boolean> {
  const { behindMs, caughtUpWith } = await storeOf(world, region, attachmentBucket)
  const isFilling = live.some((other) => other !== region && !caughtUpWith.includes(other))
  return isFilling || Object.values(behindMs).some((ms) => ms > 0)
}

/** Only a drill's own attachments are read, so nothing is noted before it. */
export const prepareObjects: PrepareReader = () => Promise.resolve(() => new ObjectReads())

export class ObjectReads implements DerivedReader {
  #rows: readonly Attachment[] = []
  #held = new Map<Region, { readonly writeIds: Set<string>; readonly applied: null }>()

  /** Those that some regions have and others lack. */
  #uneven(): readonly { readonly orderId: string; readonly missingIn: readonly Region[] }[] {
    return this.#rows.flatMap(({ orderId }) => {
      const missingIn = [...this.#held].flatMap(([region, { writeIds }]) => (writeIds.has(orderId) ? [] : [region]))
      return missingIn.length === 0 || missingIn.length === this.#held.size ? [] : [{ orderId, missingIn }]
    })
  }

  async read(wanted: Wanted, note: (text: string) => void): Promise<Read> {
    const { awaitedIds, live, otherIds, primary, signal, withinMs, world } = wanted
    if (primary === null) throw new Error(noPrimary)
    const patiently = <Answer>(region: Region, ask: () => Promise<Answer>): Promise<Answer> =>
      ofRegion(region, untilAnswered(ask, withinMs, signal, note))
    // An object that no row names can't be had by any client.
    this.#rows = await patiently(primary, () => attachmentsOf(world, primary, [...awaitedIds, ...otherIds]))
    this.#held = new Map(live.map((region) => [region, { writeIds: new Set(), applied: null }]))
    let isCopying = false
    const look = async (): Promise<readonly string[]> => {
      // Asked first: what is not there although nothing was on its way will not come.
      const awaiting = await Promise.all(
        live.map((region) => patiently(region, () => awaitsCopies(world, region, live))),
      )
      isCopying = awaiting.includes(true)
      const looks = [...this.#held].map(async ([region, { writeIds }]) => {
        const left = this.#rows.filter(({ orderId }) => !writeIds.has(orderId))
        for (const { orderId } of await patiently(region, () => foundIn(world, region, left))) writeIds.add(orderId)
      })
      await Promise.all(looks)
      const { length } = this.#uneven()
      return length === 0 ? [] : [`${length} attachments are not in every region yet`]
    }
    const missing = await until(look, withinMs, signal, note)
    if (missing.length > 0 && isCopying) throw new Error(`${missing.join()}, and may still come`)
    return { held: this.#held, left: [] }
  }

  /** What no region has is lost, and no disagreement. */
  compare({ live, world }: Comparing, unread: string | null): Promise<StoreAgreement> {
    const differences = new Differences()
    const compared = { regions: [...this.#held.keys()], rows: this.#rows.length, differences }
    return agreementOf('objects', { ...compared, unread: [...absent(world.topology, 'objects', live)] }, () => {
      if (unread !== null) return Promise.reject(new Error(unread))
      for (const { orderId, missingIn } of this.#uneven())
        differences.add(
          () => `the attachment of order ${orderId}: missing or damaged in ${missingIn.join(', ')}`,
          orderId,
        )
      return Promise.resolve()
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}
