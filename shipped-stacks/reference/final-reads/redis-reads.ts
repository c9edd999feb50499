// Reads each region's Redis projection after a drill and compares it with Postgres.
import type { Region } from '#schema/topology/sites.ts'
import { waitUntil } from '#util/wait.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import { describeFullRedisStores, readWorldCapacity } from '../control/capacity.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import { compareRedis } from './compare-redis.ts'
import { type ComparisonOptions, runComparison } from './comparison.ts'
import {
  type DerivedReader,
  describePending,
  StoreFull,
  type StoreReadRequest,
  type StoreReadResult,
  withRegionInError,
} from './derived-reader.ts'
import { LazySession } from './lazy-session.ts'
import { RegionRedis } from './redis.ts'
import { RegionPostgres } from './region-postgres.ts'

/**
 * Lists the orders that are in some Redis but not in Postgres. Those that earlier drills lost (through `commit: async`
 * or accepted data loss) remain in Redis forever, and must not be attributed to the next drill.
 * @throws Error if a store does not respond
 */
export async function findOrphanedProjections(
  view: DataSetView,
  primary: Region,
  among: readonly Region[],
): Promise<ReadonlySet<string>> {
  await using postgres = new RegionPostgres(view, primary)
  const stored = new Set((await postgres.query('SELECT id::text AS id FROM orders')).map(({ id }) => String(id)))
  const orphans = new Set<string>()
  await Promise.all(
    among.map(async (region) => {
      await using redis = await RegionRedis.open(view, region)
      for await (const ids of redis.everyProjected()) for (const id of ids) if (!stored.has(id)) orphans.add(id)
    }),
  )
  return orphans
}

export class RedisFinalReads implements DerivedReader {
  readonly #orphans: ReadonlySet<string>
  #full: StoreFull | null = null

  constructor(orphans: ReadonlySet<string>) {
    this.#orphans = orphans
  }

  async read(wanted: StoreReadRequest, note: (text: string) => void): Promise<StoreReadResult> {
    const { awaitedIds, live, otherIds, signal, withinMs, view } = wanted
    await using open = new AsyncDisposableStack()
    const redises = live.map((region) => {
      const session = open.use(new LazySession(() => RegionRedis.open(view, region)))
      const ask = <Answer>(work: (redis: RegionRedis) => Promise<Answer>) =>
        withRegionInError(region, session.use(work))
      const writeIds = new Set<string>()
      return { region, ask, writeIds, pending: (ids: readonly string[]) => ids.filter((id) => !writeIds.has(id)) }
    })
    const poll = async (): Promise<readonly string[]> => {
      const missing = redises.map(async ({ region, ask, writeIds, pending }) => {
        for (const id of await ask((redis) => redis.present(pending([...awaitedIds, ...otherIds])))) writeIds.add(id)
        return describePending(`Redis of ${region}`, pending(awaitedIds))
      })
      return (await Promise.all(missing)).flat()
    }
    const missing = await waitUntil(poll, withinMs, signal, note)
    const full = missing.length === 0 ? [] : describeFullRedisStores(await readWorldCapacity(view.world))
    if (full.length > 0) {
      this.#full = new StoreFull(`${full.join('; ')}, so it cannot apply more events`)
      throw this.#full
    }
    const contents = redises.map(async ({ region, ask, writeIds }) => {
      return [region, { writeIds, applied: await ask((redis) => redis.applied()) }] as const
    })
    return { held: new Map(await Promise.all(contents)), left: redises.flatMap(({ pending }) => pending(awaitedIds)) }
  }

  /** Queries Redis again, so the comparison can succeed even if `read` failed. */
  compare(comparing: ComparisonOptions): Promise<StoreAgreement> {
    return runComparison('redis', comparing, async (compared) => {
      if (this.#full !== null) throw this.#full
      await compareRedis(comparing, this.#orphans, compared)
    })
  }
}
