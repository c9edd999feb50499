// Each region's projection against the writes of the primary's Postgres: value by value, and nothing besides.
import { z } from 'zod'
import type { Region } from '#protocol/sites.ts'
import { throwIfInterrupted, untilAnswered } from '#runtime/wait.ts'
import type { StoreAgreement } from '../record/record.ts'
import { absent, agreementOf, asked, noPrimary, notRead, type Compared, type Comparing } from './comparing.ts'
import { Differences, shown } from './differences.ts'
import type { Entity, Written } from './entity.ts'
import { Kept } from './kept.ts'
import { RegionRedis } from './redis.ts'
import { RegionPostgres, type Row } from './region-postgres.ts'
import { settling, type Settle } from './settling.ts'

const rowsAtATime = 2000

interface ComparingRedis extends Comparing {
  /** Writes that Postgres did not have when the drill began, though a region had projected them. */
  readonly unstoredBefore: ReadonlySet<string>
}

interface Place {
  readonly region: Region
  readonly id: string
}

/** What both sides say of one write; null: they have none. */
interface Pair extends Place {
  readonly stored: string | null
  readonly projected: string | null
}

/** @param full why some writes can't have a projection; null: all can */
export async function compareRedis(comparing: ComparingRedis, full: string | null): Promise<StoreAgreement> {
  const compared: Compared = {
    regions: [],
    rows: 0,
    differences: new Differences(),
    unread: [...absent(comparing.world.topology, 'redis', comparing.live)],
  }
  return agreementOf('redis', compared, async () => {
    if (full !== null) throw new Error(full)
    if (comparing.primary === null) throw new Error(noPrimary)
    await using open = new AsyncDisposableStack()
    const postgres = open.use(new RegionPostgres(comparing.world, comparing.primary))
    const redises = new Map(
      comparing.live.map((region) => [region, open.use(new Kept(() => RegionRedis.open(comparing.world, region)))]),
    )
    await new Projections(comparing, postgres, redises, compared).compare()
  })
}

class Projections {
  readonly #comparing: ComparingRedis
  readonly #entity: Entity
  readonly #postgres: RegionPostgres
  readonly #redises: ReadonlyMap<Region, Kept<RegionRedis>>
  readonly #compared: Compared
  readonly #settle: Settle
  /** Projections of stored writes, by region. */
  readonly #found = new Map<Region, number>()

  constructor(
    comparing: ComparingRedis,
    postgres: RegionPostgres,
    redises: ReadonlyMap<Region, Kept<RegionRedis>>,
    compared: Compared,
  ) {
    this.#comparing = comparing
    this.#entity = comparing.world.entity
    this.#postgres = postgres
    this.#redises = redises
    this.#compared = compared
    this.#settle = settling(comparing.settleWithinMs, comparing.signal, comparing.note)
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
      (await this.#lookAgain(differing)).filter(isDifferent),
    )
    for (const pair of left) this.#compared.differences.add(() => this.#sentenceOf(pair), pair.id)
  }

  /** Looked for only where there are more projections than stored writes that have one. */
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
    const pairs = await this.#lookAgain([...extras].map((id) => ({ region, id })))
    const own = pairs.filter((each) => each.stored !== null || !this.#isKnownLost(each))
    this.#compared.rows += own.length
    await this.#judge(own)
  }

  #isKnownLost({ id, projected }: Pair): boolean {
    const { unstoredBefore, givenUpBelow } = this.#comparing
    const epoch = projected === null ? null : (writtenIn(this.#entity, projected)?.epoch ?? null)
    return unstoredBefore.has(id) || (epoch !== null && epoch < givenUpBelow)
  }

  async #lookAgain(places: readonly Place[]): Promise<readonly Pair[]> {
    const stored = await this.#storedOf([...new Set(places.map(({ id }) => id))])
    const byRegion = [...Map.groupBy(places, ({ region }) => region)]
    const pairs = byRegion.map(async ([region, each]) => {
      const ids = each.map(({ id }) => id)
      const texts = await this.#ask(region, (redis) => redis.projected(ids))
      return ids.map((id, index) => ({ region, id, stored: stored.get(id) ?? null, projected: texts[index] ?? null }))
    })
    return (await Promise.all(pairs)).flat()
  }

  async #pairsOf(region: Region, stored: ReadonlyMap<string, string>): Promise<readonly Pair[]> {
    const texts = await this.#ask(region, (redis) => redis.projected([...stored.keys()]))
    return [...stored].map(([id, text], index) => ({ region, id, stored: text, projected: texts[index] ?? null }))
  }

  async #storedAfter(after: string | null): Promise<ReadonlyMap<string, string>> {
    const where = after === null ? '' : 'WHERE id > $1::uuid'
    const text = `SELECT ${this.#entity.columns} FROM ${this.#entity.table} ${where} ORDER BY id LIMIT ${rowsAtATime}`
    return projectionsOf(await asked(this.#comparing, this.#postgres, text, after === null ? [] : [after]))
  }

  async #storedOf(ids: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const text = `SELECT ${this.#entity.columns} FROM ${this.#entity.table} WHERE id = ANY($1::uuid[])`
    const known = ids.filter((id) => z.uuid().safeParse(id).success)
    return projectionsOf(await asked(this.#comparing, this.#postgres, text, [known]))
  }

  async #ask<Answer>(region: Region, work: (redis: RegionRedis) => Promise<Answer>): Promise<Answer> {
    const { answerWithinMs, signal, note } = this.#comparing
    throwIfInterrupted(signal)
    const kept = this.#redises.get(region)
    if (kept === undefined) throw new Error(`expected a session with Redis of ${region}, saw none`)
    return untilAnswered(() => kept.use(work), answerWithinMs, signal, note).catch((error: unknown) => {
      throw notRead(`Redis of ${region}`, error)
    })
  }

  #sentenceOf({ region, id, stored, projected }: Pair): string {
    const named = `${this.#entity.noun} ${id}`
    const primary = this.#postgres.region
    if (projected === null) return `${named}: missing in Redis of ${region}, there in Postgres of ${primary}`
    if (stored === null) return `${named}: missing in Postgres of ${primary}, there in Redis of ${region}`
    const differing = differingFields(writtenIn(this.#entity, projected), writtenIn(this.#entity, stored)).map(
      ([field, left, right]) => `${field} is ${left} in Redis of ${region}, ${right} in Postgres of ${primary}`,
    )
    if (differing.length > 0) return `${named}: ${differing.join('; ')}`
    return `${named}: expected its projection in Redis of ${region}, saw ${shown(projected)}`
  }
}

function differs(entity: Entity, { stored, projected }: Pair): boolean {
  if (stored === projected) return false
  if (stored === null || projected === null) return true
  const [left, right] = [writtenIn(entity, stored), writtenIn(entity, projected)]
  return left === null || right === null || differingFields(left, right).length > 0
}

/** Names of the fields, and both values as JSON. */
function differingFields(left: Written | null, right: Written | null): readonly (readonly [string, string, string])[] {
  if (left === null || right === null) return []
  return Object.keys({ ...left, ...right }).flatMap((field) =>
    left[field] === right[field]
      ? []
      : [[field, shown(JSON.stringify(left[field] ?? null)), shown(JSON.stringify(right[field] ?? null))] as const],
  )
}

/** Null if the text has another shape. */
function writtenIn({ shape }: Entity, text: string): Written | null {
  try {
    return shape.parse(JSON.parse(text))
  } catch {
    return null
  }
}

/** As the projection keeps them: the very text, as a rule. */
function projectionsOf(rows: readonly Row[]): ReadonlyMap<string, string> {
  return new Map(rows.map((row) => [String(row['id']), JSON.stringify(row)]))
}
