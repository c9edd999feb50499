// Redis at the end of a drill: the projections of all regions, and whether they are what Postgres has.
import type { StoreAgreement } from '../record/record.ts'
import { fullRedises } from '#runbook/room.ts'
import { until } from '#runtime/wait.ts'
import { roomOf } from '#world/view/room.ts'
import { compareRedis } from './compare-redis.ts'
import type { Comparing } from './comparing.ts'
import {
  type DerivedReader,
  ofRegion,
  type PrepareReader,
  type Read,
  StoreFull,
  type Wanted,
} from './derived-reader.ts'
import { Kept } from './kept.ts'
import { Outstanding } from './outstanding.ts'
import { RegionRedis } from './redis.ts'
import { unstoredWrites } from './unstored.ts'

export const prepareRedis: PrepareReader = async (world, primary, regions) => {
  const unstored = await unstoredWrites(world, primary, regions)
  return () => new RedisFinalReads(unstored)
}

export class RedisFinalReads implements DerivedReader {
  #full: string | null = null
  readonly #unstoredBefore: ReadonlySet<string>

  constructor(unstoredBefore: ReadonlySet<string>) {
    this.#unstoredBefore = unstoredBefore
  }

  async read(wanted: Wanted, note: (text: string) => void): Promise<Read> {
    const { awaitedIds, live, otherIds, signal, withinMs, world } = wanted
    await using open = new AsyncDisposableStack()
    const redises = live.map((region) => ({
      region,
      kept: open.use(new Kept(() => RegionRedis.open(world, region))),
      writeIds: new Set<string>(),
      awaited: new Outstanding(awaitedIds),
      others: new Outstanding(otherIds),
    }))
    const look = async (): Promise<readonly string[]> => {
      const missing = redises.map(async ({ region, kept, writeIds, awaited, others }) => {
        const left = [...awaited.left, ...others.left]
        const present = await ofRegion(
          region,
          kept.use((redis) => redis.present(left)),
        )
        for (const id of present) writeIds.add(id)
        for (const each of [awaited, others]) each.found((id) => writeIds.has(id))
        return awaited.missing(`Redis of ${region}`)
      })
      return (await Promise.all(missing)).flat()
    }
    const missing = await until(look, withinMs, signal, note)
    const full = missing.length === 0 ? [] : fullRedises(await roomOf(world))
    if (full.length > 0) {
      this.#full = `${full.join('; ')}, and projects nothing more`
      throw new StoreFull(this.#full)
    }
    const seen = redises.map(async ({ region, kept, writeIds }) => {
      const applied = await ofRegion(
        region,
        kept.use((redis) => redis.applied()),
      )
      return [region, { writeIds, applied }] as const
    })
    return { held: new Map(await Promise.all(seen)), left: redises.flatMap(({ awaited }) => awaited.left) }
  }

  /** Asks again, also where the reads failed: its projections are all there still. */
  compare(comparing: Comparing): Promise<StoreAgreement> {
    return compareRedis({ ...comparing, unstoredBefore: this.#unstoredBefore }, this.#full)
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}
