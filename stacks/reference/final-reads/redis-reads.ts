// Reads each region's Redis projection after a drill and compares it with Postgres.
import { waitUntil } from '#runtime/wait.ts'
import { describeFullRedisStores, readWorldCapacity } from '../control/capacity.ts'
import { compareRedis } from './compare-redis.ts'
import type { ComparisonOptions } from './comparison.ts'
import {
  type DerivedReader,
  type PrepareReader,
  StoreFull,
  type StoreReadRequest,
  type StoreReadResult,
  withRegionInError,
} from './derived-reader.ts'
import { LazySession } from './lazy-session.ts'
import { PendingWrites } from './outstanding.ts'
import { RegionRedis } from './redis.ts'
import { findOrphanedProjections } from './unstored.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'

export const prepareRedis: PrepareReader = async (view, primary, regions) => {
  const unstored = await findOrphanedProjections(view, primary, regions)
  return () => new RedisFinalReads(unstored)
}

export class RedisFinalReads implements DerivedReader {
  #full: string | null = null
  readonly #unstoredBefore: ReadonlySet<string>

  constructor(unstoredBefore: ReadonlySet<string>) {
    this.#unstoredBefore = unstoredBefore
  }

  async read(wanted: StoreReadRequest, note: (text: string) => void): Promise<StoreReadResult> {
    const { awaitedIds, live, otherIds, signal, withinMs, view } = wanted
    await using open = new AsyncDisposableStack()
    const redises = live.map((region) => ({
      region,
      kept: open.use(new LazySession(() => RegionRedis.open(view, region))),
      writeIds: new Set<string>(),
      awaited: new PendingWrites(awaitedIds),
      others: new PendingWrites(otherIds),
    }))
    const poll = async (): Promise<readonly string[]> => {
      const missing = redises.map(async ({ region, kept: session, writeIds, awaited, others }) => {
        const left = [...awaited.left, ...others.left]
        const present = await withRegionInError(
          region,
          session.use((redis) => redis.present(left)),
        )
        for (const id of present) writeIds.add(id)
        for (const each of [awaited, others]) each.found((id) => writeIds.has(id))
        return awaited.missing(`Redis of ${region}`)
      })
      return (await Promise.all(missing)).flat()
    }
    const missing = await waitUntil(poll, withinMs, signal, note)
    const full = missing.length === 0 ? [] : describeFullRedisStores(await readWorldCapacity(view.world))
    if (full.length > 0) {
      this.#full = `${full.join('; ')}, so it cannot apply more events`
      throw new StoreFull(this.#full)
    }
    const contents = redises.map(async ({ region, kept: session, writeIds }) => {
      const applied = await withRegionInError(
        region,
        session.use((redis) => redis.applied()),
      )
      return [region, { writeIds, applied }] as const
    })
    return { held: new Map(await Promise.all(contents)), left: redises.flatMap(({ awaited }) => awaited.left) }
  }

  /** Queries Redis again, so the comparison can succeed even if `read` failed. */
  compare(comparing: ComparisonOptions): Promise<StoreAgreement> {
    return compareRedis({ ...comparing, unstoredBefore: this.#unstoredBefore }, this.#full)
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}
