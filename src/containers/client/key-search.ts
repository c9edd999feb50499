// Writes keys through the app, and finds the columns of the database in which they arrive.
import { randomBytes } from 'node:crypto'
import type { Select } from '#databases/database.ts'
import { databaseOf } from '#databases/registry.ts'
import { withDatabase } from '#databases/url.ts'
import type { ClientSettings } from '#schema/load/driver.ts'
import type { Column, KeyColumn, KeySearchRequest } from '#schema/load/search.ts'
import { pause } from '#util/wait.ts'
import { loadMember, loadUrl } from './create-driver.ts'
import { Attempt } from './drivers/attempt.ts'
import { queryOn } from './drivers/database.ts'
import { type Driver, finalReadTimeoutMs } from './drivers/driver.ts'
import { extractKeys } from './drivers/embedded-keys.ts'
import { open } from './drivers/endpoint.ts'

/** Many keys reveal a table that keeps only the latest ones. A slow app gets fewer. */
const writes = { min: 3, max: 25, withinMs: 3000 }

/** The keys have the length and the characters of those of a drill, so that the app treats them alike. */
async function writeKeys(driver: Driver, marker: string): Promise<readonly string[]> {
  const keys: string[] = []
  const budget = new Attempt(writes.withinMs)
  for (let seq = 0; seq < (budget.remainingMs > 0 ? writes.max : writes.min); seq += 1) {
    const key = `2000-01-01T00-00-00Z-${marker}-search.1-marker-local-${String(seq).padStart(6, '0')}`
    const write = { kind: 'write', type: 'add', key, value: seq, seq } as const
    const { outcome, reason } = await driver.invoke(write, finalReadTimeoutMs)
    if (outcome !== 'ok') throw new Error(`write ${seq + 1}, with a key of ${key.length} characters, failed: ${reason}`)
    keys.push(key)
  }
  return keys
}

async function countRows(select: Select, column: Column, keys: readonly string[]): Promise<KeyColumn> {
  const texts = await select(column.query)
  const stored = extractKeys(
    texts.map((text) => [text]),
    keys,
  )
  const byKey = Map.groupBy(stored, ([key]) => key)
  return {
    ...column,
    rows: keys.map((key) => byKey.get(key)?.length ?? 0),
    embedded: !new Set(keys).isSubsetOf(new Set(texts)),
  }
}

async function connected<Result>(url: string, work: (select: Select) => Promise<Result>): Promise<Result> {
  const link = (await loadMember(url))()
  try {
    await open(link)
    return await work(async (query) =>
      (await queryOn(link, query, new Attempt(finalReadTimeoutMs))).map(([text]) => text),
    )
  } finally {
    link.close()
  }
}

async function searchServer(url: string, marker: string, keys: readonly string[]): Promise<readonly KeyColumn[]> {
  const driver = await databaseOf(loadUrl(url).scheme).loadDriver()
  const { otherDatabasesQuery: query } = driver
  const others = query === undefined ? [] : await connected(url, (select) => select(query))
  const found: KeyColumn[] = []
  for (const database of [undefined, ...others])
    await connected(database === undefined ? url : withDatabase(url, database), async (select) => {
      for (const column of (await driver.findColumns?.(select, marker)) ?? [])
        found.push({ ...(await countRows(select, column, keys)), database })
    })
  return found
}

export async function searchKeys(app: Driver, { url, withinMs }: KeySearchRequest) {
  const marker = randomBytes(5).toString('hex')
  const keys = await writeKeys(app, marker)
  // The first table to have the keys may be only a log or a queue, from which a worker writes the real record.
  await pause(withinMs)
  return { columns: await searchServer(url, marker, keys) }
}

/**
 * No wait is long enough for every worker, so the search is repeated with the keys that `verify` found after a drill.
 * @returns a doubt if another table has many of them, but not all
 */
export async function checkGuess(
  { driver, stores }: ClientSettings,
  listed: readonly string[],
): Promise<string | undefined> {
  // An external system has no `stores`, and must not be scanned.
  if (driver.kind !== 'http' || !driver.verify?.guessed || stores === undefined) return undefined
  const keys = [...new Set(listed)]
  const timestamp = keys[0]?.match(/^[\dT-]+Z/)?.[0]
  if (timestamp === undefined) return undefined
  // The first search has already rejected any list of the latest few keys.
  const few = Math.min(writes.max, keys.length / 3)
  for (const { query, rows } of await searchServer(driver.verify.url, timestamp, keys)) {
    const found = rows.filter(Boolean).length
    if (found > few && found < keys.length)
      return `"verify" may read only a log: ${query} has ${found} of its ${keys.length} keys; choose the right query, and remove "guessed"`
  }
  return undefined
}
