// The final reads of a drill: every store of every live region, until nothing is missing or 30 s after the end of the load; then the
// stores of all regions against each other.
import { regionsWith, storesIn } from '#protocol/layout.ts'
import type { Check } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, ofStores, storeLabels, type StoreName } from '#protocol/stores.ts'
import { checkOf, type Failure } from '#runtime/failure.ts'
import { Interrupted, untilAnswered } from '#runtime/wait.ts'
import type { FinalReads, StoreAgreement } from '../record/record.ts'
import { comparePostgres } from './compare-postgres.ts'
import { absent, noPrimary, type Comparing } from './comparing.ts'
import { type DerivedReader, type Read, StoreFull, type Wanted } from './derived-reader.ts'
import type { Readers } from './readers.ts'
import { RegionPostgres } from './region-postgres.ts'
import type { EntityStores } from './entity.ts'

export const nothingRead: FinalReads = { postgres: null, ...ofStores(derivedStores, () => null) }

/**
 * Which writes of a drill the final primary holds: the ids that their acks name, and their idempotency keys. Each workload has its own.
 * @param drill the keys begin with it
 * @throws Error if Postgres does not answer; it is asked again
 */
export type FinalRead = (postgres: RegionPostgres, drill: string) => Promise<NonNullable<FinalReads['postgres']>>

export interface FinalReadOptions {
  readonly world: EntityStores
  readonly drill: string
  readonly primary: Region | null
  readonly live: readonly Region[]
  readonly finalRead: FinalRead
  readonly readers: Readers
  /** As of `Comparing`. */
  readonly givenUpBelow: number
  readonly ackedIds: readonly string[]
  /** For what is missing, and for each question that fails. */
  readonly withinMs: number
  /** What differs between regions is looked at again for so long, by store. */
  readonly settleWithinMs: number
  readonly signal: AbortSignal
  /** As `WorldClock.failureOf`. */
  readonly failureOf: (error: unknown) => Promise<Failure>
}

type Note = (text: string) => void

/** The stores of a world after a drill: to be read first, then compared. */
export class FinalStores implements AsyncDisposable {
  readonly #options: FinalReadOptions
  readonly #problems: Failure[] = []
  readonly #open = new AsyncDisposableStack()
  readonly #derived: Readonly<Record<DerivedStore, DerivedReader>>
  /** Why a store was not read. */
  readonly #unread = new Map<StoreName, string>()

  constructor(options: FinalReadOptions) {
    this.#options = options
    this.#derived = ofStores(derivedStores, (store) => this.#open.use(options.readers[store]()))
  }

  /** What was not read, and why; empty: every store of every region was. */
  get problems(): readonly Failure[] {
    return this.#problems
  }

  /**
   * A store that can't be read gives null, and a problem.
   * @throws Interrupted
   */
  async read(note: Note): Promise<FinalReads> {
    const { world, drill, primary, live, ackedIds, withinMs, signal } = this.#options
    this.#problems.push(...absent(world.topology, 'postgres', live).map((reason) => ({ reason, isExcused: false })))
    // After a long outage the app may hold every session that Postgres has to give; idle ones are closed in 20 s.
    const postgres = await this.#attempt('postgres', async () => {
      if (primary === null) throw new Error(noPrimary)
      const read = async (): ReturnType<FinalRead> => {
        await using session = new RegionPostgres(world, primary)
        return await this.#options.finalRead(session, drill)
      }
      return untilAnswered(read, withinMs, signal, note)
    })
    if (live.length === 0) return { ...nothingRead, postgres }
    const awaitedIds = stillToCome(ackedIds, postgres?.ids ?? null)
    const awaited = new Set(awaitedIds)
    const wanted = { ...this.#options, awaitedIds, otherIds: ackedIds.filter((id) => !awaited.has(id)) }
    const derived = storesIn(world.topology, derivedStores).map(
      async (store) => [store, await this.#readDerived(store, wanted, note)] as const,
    )
    const held = new Map(await Promise.all(derived))
    return { postgres, ...ofStores(derivedStores, (store) => held.get(store) ?? null) }
  }

  /** After the reads. Never rejects: what could not be compared says so. */
  async compare(note: Note): Promise<readonly StoreAgreement[]> {
    const { world, primary, live, givenUpBelow, withinMs, settleWithinMs, signal } = this.#options
    const times = { answerWithinMs: withinMs, settleWithinMs }
    const comparing: Comparing = { world, primary, live, givenUpBelow, ...times, signal, note }
    return Promise.all([
      comparePostgres(comparing),
      ...storesIn(world.topology, derivedStores).map((store) =>
        this.#derived[store].compare({ ...comparing, live: this.#liveWith(store) }, this.#unread.get(store) ?? null),
      ),
    ])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#open[Symbol.asyncDispose]()
  }

  #liveWith(store: DerivedStore): readonly Region[] {
    const { world, live } = this.#options
    return live.filter((region) => regionsWith(world.topology, store).includes(region))
  }

  async #readDerived(store: DerivedStore, wanted: Wanted, note: Note): Promise<Read['held'] | null> {
    return this.#attempt(store, async () => {
      const { held, left } = await this.#derived[store].read({ ...wanted, live: this.#liveWith(store) }, note)
      await this.#mustBeOver(left)
      return held
    })
  }

  async #attempt<Result>(store: StoreName, work: () => Promise<Result>): Promise<Result | null> {
    return work().catch(async (error: unknown) => {
      if (error instanceof Interrupted) throw error
      const failure = await this.#options.failureOf(error)
      const reason = `${storeLabels[store]} was not read: ${failure.reason}`
      this.#problems.push({ reason, isExcused: error instanceof StoreFull || failure.isExcused })
      this.#unread.set(store, reason)
      return null
    })
  }

  /** @throws Error where what is missing may still come, so that nobody can call it lost */
  async #mustBeOver(left: readonly string[]): Promise<void> {
    const { world, primary } = this.#options
    const missing = [...new Set(left)]
    if (missing.length === 0) return
    const unsent = primary === null ? null : await unsentEvents(world, primary, missing)
    if (unsent === 0) return
    const why = unsent === null ? noPrimary : `events not sent yet: ${unsent}`
    throw new Error(`it lacks writes that may still come (${why})`)
  }
}

/**
 * How many of the events of these writes still have to be sent: they are late, and not lost.
 * @throws Error if Postgres can't be asked
 */
async function unsentEvents(world: EntityStores, primary: Region, writeIds: readonly string[]): Promise<number> {
  await using postgres = new RegionPostgres(world, primary)
  const text = `SELECT count(*)::integer AS count FROM outbox WHERE ${world.entity.outboxColumn} = ANY($1::uuid[])`
  const [row] = await postgres.ask(text, [writeIds])
  return Number(row?.['count'])
}

/** The writes whose events are waited for: what is lost in Postgres was lost with its event, unless that had been sent before. */
export function stillToCome(ackedIds: readonly string[], present: ReadonlySet<string> | null): readonly string[] {
  return present === null ? ackedIds : ackedIds.filter((id) => present.has(id))
}

export function everyStoreRead(problems: readonly Failure[], isInterrupted: boolean): Check {
  const passed = `${storeLabels.postgres} of the primary, and the other stores of every region that has them`
  return checkOf('every store was read', problems, { passed, isInterrupted })
}
