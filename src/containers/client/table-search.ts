// Finds the written keys in all tables of an app's dependencies (docs/reference/drivers.md#tables).
import { columnSeparator, type FindRows, type FoundRows, type RowSearch, type Select } from '#databases/database.ts'
import { databaseOf } from '#databases/registry.ts'
import { parseDatabaseUrl, withDatabase } from '#databases/url.ts'
import type { WrittenKey } from '#schema/load/driver.ts'
import {
  acceptTableHint,
  type RowCount,
  type TableRows,
  type TableSettings,
  type TablesRequest,
  trackWithinMs,
} from '#schema/load/key-tables.ts'
import { messageOf } from '#util/errors.ts'
import { findKeys, keyPattern, prefixesOf, prefixOfKey } from '#util/keys.ts'
import type { KeyTable } from '#schema/load/trial.ts'
import { Attempt } from '#drivers/attempt.ts'
import { type DatabaseConnection, queryOn } from '#drivers/database.ts'
import { MissingTable, type Row, UnsearchableTable } from '#drivers/driver.ts'
import { open } from '#drivers/endpoint.ts'

/** The timeout for one table, which may be read in full. */
const queryTimeoutMs = 30_000
/** After a search of all tables, polls wait this many times the duration of that search before they repeat it. */
const pauseRatio = 10
/** An ID or a date in the name of a shard, a rotated table or a Redis key. */
const variablePart = /(?<=[_:.-])([\da-f]{8}-[\da-f-]{27}|(?=[a-z]*\d)[a-z\d]{16,}|\d+)(?![a-z\d])/gi

type LoadServer = (url: string) => Promise<() => DatabaseConnection>

type Selection = Pick<RowSearch, 'isWanted' | 'isChildWanted'>

const always = (): boolean => true
const never = (): boolean => false

/** Gives one name to the tables that differ only in a key, an ID or a date. */
const generalize = (table: string, keys: RegExp): string => table.replaceAll(keys, '*').replaceAll(variablePart, '*')

export class KeyTables {
  readonly #settings: TableSettings
  readonly #loadServer: LoadServer
  /** The tables in which the latest full search found a key. Until `untilMs`, polls read only these tables. */
  #known = { ids: new Set<string>(), untilMs: -Infinity }
  /** By prefix, the first key whose effect was looked up. */
  readonly #firstKeys = new Map<string, string>()
  /** By prefix, the oldest first, and then by a database's URL: the search that `track` has prepared. */
  readonly #tracked = new Map<string, ReadonlyMap<string, FindRows>>()

  constructor(settings: TableSettings, loadServer: LoadServer) {
    this.#settings = settings
    this.#loadServer = loadServer
  }

  async track(prefix: string): Promise<void> {
    const searches = new Map<string, FindRows>()
    const servers = Object.values(this.#settings.urls).map(async (url) => {
      const { trackRows } = await driverOf(url)
      if (trackRows === undefined) return
      await this.#forEachDatabase(url, async (link, databaseUrl) => {
        // A database that cannot be tracked is searched in full.
        const search = await trackRows(selectOn(link)).catch(() => undefined)
        if (search !== undefined) searches.set(databaseUrl, search)
      })
    })
    // So is a server that is down or slow.
    await new Attempt(trackWithinMs).send(() => Promise.allSettled(servers)).catch(() => {})
    // Copy the map, because a search that is added after the deadline could miss the first keys.
    this.#tracked.set(prefix, new Map(searches))
  }

  /**
   * Returns the tables that have a key, and those that refer to such a row.
   * @throws if a server or a table cannot be read
   */
  read(request: TablesRequest): Promise<readonly TableRows[]> {
    return this.#read(request, always)
  }

  /** Omits the accepted tables. @throws if a server cannot be read */
  async countRows(): Promise<readonly RowCount[]> {
    const counts: RowCount[] = []
    for (const [store, url] of Object.entries(this.#settings.urls)) {
      const { rowCountsQuery } = await driverOf(url)
      if (rowCountsQuery === undefined) continue
      await this.#forEachDatabase(url, async (link, _url, qualifier) => {
        for (const row of await selectOn(link)(rowCountsQuery)) {
          const name = generalize(qualifier + row.slice(row.indexOf(' ') + 1), keyPattern([]))
          if (!this.#settings.ignored.includes(name)) counts.push({ store, name, count: Number.parseInt(row) })
        }
      })
    }
    return counts
  }

  async #read({ prefixes, isPoll }: TablesRequest, isChildWanted: Selection['isChildWanted']) {
    const pattern = keyPattern(prefixes)
    const startMs = performance.now()
    const known = isPoll && startMs < this.#known.untilMs ? this.#known.ids : undefined
    const tables = new Map<string, TableRows>()
    const childTables = new Map<string, TableRows>()
    for (const [store, url] of Object.entries(this.#settings.urls)) {
      const isWanted = (name: string): boolean => known?.has(`${store} ${name}`) ?? true
      for (const found of await this.#searchServer(url, prefixes, { isWanted, isChildWanted })) {
        const { table: name, texts, expires, type, children = [] } = found
        const traits: Omit<TableRows, 'rows'> = { store, name }
        if (expires) traits.expires = true
        if (type !== undefined) traits.type = type
        for (const [index, text] of texts.entries())
          for (const key of findKeys(text, pattern)) {
            addRows(tables, traits, key, 1)
            for (const { table, counts } of children)
              addRows(childTables, { store, name: table, isChild: true }, key, counts[index]!)
          }
      }
    }
    const endMs = performance.now()
    if (known === undefined)
      this.#known = { ids: new Set(tables.keys()), untilMs: endMs + pauseRatio * (endMs - startMs) }
    return [...tables.values(), ...childTables.values()]
  }

  async locate(writes: readonly WrittenKey[]): Promise<readonly Omit<KeyTable, 'isLate'>[]> {
    const prefixes = prefixesIn(writes)
    const pattern = keyPattern(prefixes)
    const places: Omit<KeyTable, 'isLate'>[] = []
    for (const [service, url] of Object.entries(this.#settings.urls)) {
      const found = await this.#searchServer(url, prefixes, { isWanted: always, isChildWanted: never })
      for (const [table, parts] of Map.groupBy(found, (rows) => rows.table)) {
        const texts = parts.flatMap((rows) => rows.texts)
        const keys = findKeys(texts.join(), pattern)
        const hasKey = (index: number): boolean =>
          texts.some((text) => findKeys(text.split(columnSeparator)[index] ?? '', pattern).size > 0)
        const columns = parts[0]!.columns?.filter((_name, index) => hasKey(index)) ?? []
        if (writes.every(({ key }) => keys.has(key))) places.push({ service, table, columns })
      }
    }
    return places
  }

  /** Returns a row for each key that any table has. */
  async find(writes: readonly WrittenKey[]): Promise<readonly Row[]> {
    const tables = await this.#read({ prefixes: prefixesIn(writes), isPoll: false }, never)
    return writes.flatMap(({ key }) => (tables.some(({ rows }) => key in rows) ? [[key] as const] : []))
  }

  /**
   * Returns 1 for each write that has had its effect, and otherwise 0. A write has had its effect once its key is in
   * every table that still contains the key of the first write. This excludes queues, from which that key is gone.
   */
  async countEffects(writes: readonly WrittenKey[]): Promise<readonly number[]> {
    for (const { key } of writes) if (!this.#firstKeys.has(prefixOfKey(key))) this.#firstKeys.set(prefixOfKey(key), key)
    const tables = await this.#read({ prefixes: prefixesIn(writes), isPoll: true }, never)
    return writes.map(({ key }) => {
      const firstKey = this.#firstKeys.get(prefixOfKey(key))!
      const lasting = tables.filter(({ rows, expires }) => !expires && firstKey in rows)
      return Number(tables.some(({ rows }) => key in rows) && lasting.every(({ rows }) => key in rows))
    })
  }

  /** The selection and the result use the tables' general names. */
  async #searchServer(
    url: string,
    prefixes: readonly string[],
    { isWanted, isChildWanted }: Selection,
  ): Promise<readonly FoundRows[]> {
    const { findRows } = await driverOf(url)
    if (findRows === undefined) return []
    const pattern = keyPattern(prefixes)
    const found: FoundRows[] = []
    await this.#forEachDatabase(url, async (link, databaseUrl, qualifier) => {
      const nameOf = (table: string): string => generalize(qualifier + table, pattern)
      const isAccepted = (table: string): boolean => this.#settings.ignored.includes(nameOf(table))
      const search = this.#trackedSearch(databaseUrl, prefixes) ?? findRows
      const own = await search({
        select: selectOn(link, nameOf),
        prefixes,
        isWanted: (table) => !isAccepted(table) && isWanted(nameOf(table)),
        isChildWanted: (table) => !isAccepted(table) && isChildWanted(nameOf(table)),
      })
      for (const rows of own) {
        const children = rows.children?.map((child) => ({ ...child, table: nameOf(child.table) }))
        found.push({ ...rows, table: nameOf(rows.table), children })
      }
    })
    return found
  }

  /** Returns the search that began before the first key with any of these prefixes, if there is one. */
  #trackedSearch(databaseUrl: string, prefixes: readonly string[]): FindRows | undefined {
    if (!prefixes.every((prefix) => this.#tracked.has(prefix))) return undefined
    const [, searches] = this.#tracked.entries().find(([prefix]) => prefixes.includes(prefix)) ?? []
    return searches?.get(databaseUrl)
  }

  /** Visits the URL's database, and then the server's others, whose tables' names need a qualifier. */
  async #forEachDatabase(
    url: string,
    visit: (link: DatabaseConnection, databaseUrl: string, qualifier: string) => Promise<void>,
  ): Promise<void> {
    const { otherDatabasesQuery } = await driverOf(url)
    const others = await this.#connected(url, async (link) => {
      await visit(link, url, '')
      return otherDatabasesQuery === undefined ? [] : selectOn(link)(otherDatabasesQuery)
    })
    for (const database of others) {
      const otherUrl = withDatabase(url, database)
      await this.#connected(otherUrl, (link) => visit(link, otherUrl, `${database}.`))
    }
  }

  async #connected<Result>(url: string, work: (link: DatabaseConnection) => Promise<Result>): Promise<Result> {
    const link = (await this.#loadServer(url))()
    try {
      await open(link)
      return await work(link)
    } finally {
      link.close()
    }
  }
}

function addRows(tables: Map<string, TableRows>, traits: Omit<TableRows, 'rows'>, key: string, count: number): void {
  if (count === 0) return
  const id = `${traits.store} ${traits.name}`
  const table: TableRows = { rows: {}, ...tables.get(id), ...traits }
  table.rows[key] = (table.rows[key] ?? 0) + count
  tables.set(id, table)
}

/** @param nameOf returns the name by which `accept.tables` lists a table */
function selectOn(link: DatabaseConnection, nameOf = (table: string) => table): Select {
  return async (query, table) => {
    try {
      return (await queryOn(link, query, new Attempt(queryTimeoutMs))).map(([text]) => text)
    } catch (error) {
      // The app may have dropped the table since it was listed.
      if (error instanceof MissingTable) return []
      if (table === undefined || link.isClosed?.()) throw error
      const message = `${nameOf(table)} could not be searched (${messageOf(error)}); ${acceptTableHint}`
      throw new UnsearchableTable(message, { cause: error })
    }
  }
}

const driverOf = (url: string) => databaseOf(parseDatabaseUrl(url).scheme).loadDriver()
const prefixesIn = (writes: readonly WrittenKey[]): string[] => prefixesOf(writes.map(({ key }) => key))
