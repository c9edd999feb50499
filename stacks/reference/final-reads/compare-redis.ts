// Verifies that each region's Redis projection has exactly the writes in the primary's Postgres, with the same values.
import { z } from 'zod'
import type { Region } from '#protocol/sites.ts'
import { parseJson } from '#runtime/parse-json.ts'
import type { StoreAgreement } from '../analysis/evidence.ts'
import {
  type ComparisonOptions,
  type ComparisonProgress,
  noPrimaryMessage,
  queryWithRetry,
  readWithRetry,
  runComparison,
} from './comparison.ts'
import { truncateValue } from './differences.ts'
import type { Entity, EntityRow } from './entity.ts'
import { LazySession } from './lazy-session.ts'
import { RegionRedis } from './redis.ts'
import { RegionPostgres, type Row } from './region-postgres.ts'
import { createRecheck, type Recheck } from './settling.ts'

const rowsAtATime = 2000

interface RedisComparisonOptions extends ComparisonOptions {
  /** Writes that were already in some Redis, but not in Postgres, before the drill. */
  readonly unstoredBefore: ReadonlySet<string>
}

interface Place {
  readonly region: Region
  readonly id: string
}

/** One write as stored in Postgres and as projected in Redis; null where it is absent. */
interface Pair extends Place {
  readonly stored: string | null
  readonly projected: string | null
}

/** @param full the error message if a Redis is out of memory; otherwise null */
export async function compareRedis(comparing: RedisComparisonOptions, full: string | null): Promise<StoreAgreement> {
  return runComparison('redis', comparing, async (compared) => {
    if (full !== null) throw new Error(full)
    if (comparing.primary === null) throw new Error(noPrimaryMessage)
    await using open = new AsyncDisposableStack()
    const postgres = open.use(new RegionPostgres(comparing.view, comparing.primary))
    const redises = new Map(
      comparing.live.map((region) => [
        region,
        open.use(new LazySession(() => RegionRedis.open(comparing.view, region))),
      ]),
    )
    await new Projections(comparing, postgres, redises, compared).compare()
  })
}

class Projections {
  readonly #comparing: RedisComparisonOptions
  readonly #entity: Entity
  readonly #postgres: RegionPostgres
  readonly #redises: ReadonlyMap<Region, LazySession<RegionRedis>>
  readonly #compared: ComparisonProgress
  readonly #settle: Recheck
  /** Number of Postgres writes found in each region's Redis. */
  readonly #found = new Map<Region, number>()

  constructor(
    comparing: RedisComparisonOptions,
    postgres: RegionPostgres,
    redises: ReadonlyMap<Region, LazySession<RegionRedis>>,
    compared: ComparisonProgress,
  ) {
    this.#comparing = comparing
    this.#entity = comparing.view.entity
    this.#postgres = postgres
    this.#redises = redises
    this.#compared = compared
    this.#settle = createRecheck(comparing.settleWithinMs, comparing.signal, comparing.note)
  }

  async compare(): Promise<void> {
    const regions = [...this.#redises.keys()]
    this.#compared.regions = regions
    for (let after: string | null = null; ;) {
      const stored: ReadonlyMap<string, string> = await this.#storedAfter(after)
      const pairs = (await Promise.all(regions.map((region) => this.#pairsOf(region, stored)))).flat()
      for (const { region, projected } of pairs)
        if (projected !== null) this.#found.set(region, (this.#found.get(region) ?? 0) + 1)
      await this.#judge(pairs)
      this.#compared.rows += stored.size
      this.#comparing.note(`Redis: ${this.#compared.rows} writes compared`)
      if (stored.size < rowsAtATime) break
      after = [...stored.keys()].at(-1) ?? null
    }
    for (const region of regions) await this.#judgeExtras(region)
  }

  async #judge(pairs: readonly Pair[]): Promise<void> {
    const isDifferent = (pair: Pair): boolean => differs(this.#entity, pair)
    const left = await this.#settle(pairs.filter(isDifferent), async (differing) =>
      (await this.#refreshAndRethrow(differing)).filter(isDifferent),
    )
    for (const pair of left) this.#compared.differences.add(() => this.#sentenceOf(pair), pair.id)
  }

  /** Finds projections without a Postgres row. Skips the search unless the counts show that some exist. */
  async #judgeExtras(region: Region): Promise<void> {
    const count = await this.#ask(region, async (redis) => {
      let count = 0
      for await (const ids of redis.everyProjected()) count += ids.length
      return count
    })
    if (count <= (this.#found.get(region) ?? 0)) return
    const extras = await this.#ask(region, async (redis) => {
      const extras = new Set<string>()
      for await (const ids of redis.everyProjected()) {
        const stored = await this.#storedOf(ids)
        for (const id of ids) if (!stored.has(id)) extras.add(id)
      }
      return extras
    })
    const pairs = await this.#refreshAndRethrow([...extras].map((id) => ({ region, id })))
    const own = pairs.filter((each) => each.stored !== null || !this.#isKnownLost(each))
    this.#compared.rows += own.length
    await this.#judge(own)
  }

  #isKnownLost({ id, projected }: Pair): boolean {
    const { unstoredBefore, acceptedLossEpoch } = this.#comparing
    const epoch = projected === null ? null : (parseEntity(this.#entity, projected)?.epoch ?? null)
    return unstoredBefore.has(id) || (epoch !== null && epoch < acceptedLossEpoch)
  }

  async #refreshAndRethrow(places: readonly Place[]): Promise<readonly Pair[]> {
    const stored = await this.#storedOf([...new Set(places.map(({ id }) => id))])
    const byRegion = [...Map.groupBy(places, ({ region }) => region)]
    const pairs = byRegion.map(([region, each]) =>
      this.#pairsOf(region, new Map(each.map(({ id }) => [id, stored.get(id) ?? null]))),
    )
    return (await Promise.all(pairs)).flat()
  }

  async #pairsOf(region: Region, stored: ReadonlyMap<string, string | null>): Promise<readonly Pair[]> {
    const texts = await this.#ask(region, (redis) => redis.projected([...stored.keys()]))
    return [...stored].map(([id, text], index) => ({ region, id, stored: text, projected: texts[index] ?? null }))
  }

  async #storedAfter(after: string | null): Promise<ReadonlyMap<string, string>> {
    const where = after === null ? '' : 'WHERE id > $1::uuid'
    const text = `SELECT ${this.#entity.columns} FROM ${this.#entity.table} ${where} ORDER BY id LIMIT ${rowsAtATime}`
    return projectionsOf(await queryWithRetry(this.#comparing, this.#postgres, text, after === null ? [] : [after]))
  }

  async #storedOf(ids: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const text = `SELECT ${this.#entity.columns} FROM ${this.#entity.table} WHERE id = ANY($1::uuid[])`
    const known = ids.filter((id) => z.uuid().safeParse(id).success)
    return projectionsOf(await queryWithRetry(this.#comparing, this.#postgres, text, [known]))
  }

  async #ask<Answer>(region: Region, work: (redis: RegionRedis) => Promise<Answer>): Promise<Answer> {
    const lazySession = this.#redises.get(region)
    if (lazySession === undefined) throw new Error(`no session is open for Redis in region ${region}`)
    return readWithRetry(this.#comparing, `Redis of ${region}`, () => lazySession.use(work))
  }

  #sentenceOf({ region, id, stored, projected }: Pair): string {
    const named = `${this.#entity.noun} ${id}`
    const primary = this.#postgres.region
    if (projected === null) return `${named}: missing in Redis of ${region}, present in Postgres of ${primary}`
    if (stored === null) return `${named}: missing in Postgres of ${primary}, present in Redis of ${region}`
    const differing = differingFields(parseEntity(this.#entity, projected), parseEntity(this.#entity, stored)).map(
      ([field, left, right]) => `${field} is ${left} in Redis of ${region}, ${right} in Postgres of ${primary}`,
    )
    if (differing.length > 0) return `${named}: ${differing.join('; ')}`
    return `${named}: invalid projection in Redis of ${region}: ${truncateValue(projected)}`
  }
}

function differs(entity: Entity, { stored, projected }: Pair): boolean {
  if (stored === projected) return false
  if (stored === null || projected === null) return true
  const [left, right] = [parseEntity(entity, stored), parseEntity(entity, projected)]
  return left === null || right === null || differingFields(left, right).length > 0
}

/** Returns [field name, left value as JSON, right value as JSON] for each field that differs. */
function differingFields(
  left: EntityRow | null,
  right: EntityRow | null,
): readonly (readonly [string, string, string])[] {
  if (left === null || right === null) return []
  const format = (value: unknown): string => truncateValue(JSON.stringify(value ?? null))
  return Object.keys({ ...left, ...right })
    .filter((field) => left[field] !== right[field])
    .map((field) => [field, format(left[field]), format(right[field])])
}

/** Returns null if the text does not match the entity's schema. */
function parseEntity({ shape }: Entity, text: string): EntityRow | null {
  return shape.safeParse(parseJson(text)).data ?? null
}

/** Serializes rows as the projection does, so that a string comparison is usually enough. */
function projectionsOf(rows: readonly Row[]): ReadonlyMap<string, string> {
  return new Map(rows.map((row) => [String(row['id']), JSON.stringify(row)]))
}
