// Each difference planted in an in-memory table replica must be found exactly once, for any range size.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { Region } from '#schema/topology/sites.ts'
import { a as regionA, b as regionB, c as regionC } from '#test/fixtures/layouts.ts'
import { Differences } from './differences.ts'
import { createRecheck } from './settling.ts'
import { compareTable, type KeyRange, type Rows, type TableCopy } from './table-comparison.ts'

const byNumber = (left: string, right: string): number => Number(left) - Number(right)

class CopyInMemory implements TableCopy {
  readonly region: Region
  readonly table: Map<string, string>
  /** Largest number of rows returned by one call. */
  maxRows = 0

  constructor(region: Region, table: ReadonlyMap<string, string>) {
    this.region = region
    this.table = new Map(table)
  }

  #keys({ after, upTo }: KeyRange): readonly string[] {
    const isWithin = (key: string): boolean =>
      (after === null || Number(key) > Number(after)) && (upTo === null || Number(key) <= Number(upTo))
    return [...this.table.keys()].filter((key) => isWithin(key)).toSorted(byNumber)
  }

  async mark(after: string | null, count: number): Promise<string | null> {
    return this.#keys({ after, upTo: null })[count - 1] ?? null
  }

  async summary(range: KeyRange): Promise<{ rows: number; checksum: string }> {
    const keys = this.#keys(range)
    const hash = createHash('md5')
    for (const key of keys) hash.update(`${key}=${this.table.get(key)}\n`)
    return { rows: keys.length, checksum: hash.digest('hex') }
  }

  async rows(range: KeyRange): Promise<Rows> {
    const keys = this.#keys(range)
    this.maxRows = Math.max(this.maxRows, keys.length)
    return new Map(keys.map((key) => [key, this.table.get(key) ?? '']))
  }

  async rowsOf(keys: readonly string[]): Promise<Rows> {
    return new Map(keys.flatMap((key) => (this.table.has(key) ? [[key, this.table.get(key) ?? '']] : [])))
  }
}

const row = (quantity: number): string => JSON.stringify({ quantity, item: 'lamp' })

function tableOf(count: number): ReadonlyMap<string, string> {
  return new Map(Array.from({ length: count }, (_, index) => [String(index + 1), row(1)]))
}

async function compared(copies: readonly CopyInMemory[], rowsAtATime = 10, catchUp = (): void => {}) {
  const differences = new Differences()
  const rows = await compareTable({
    table: 'orders',
    copies,
    rowsAtATime,
    differences,
    settle: createRecheck(0, new AbortController().signal, () => {}),
    catchUp: async () => catchUp(),
    note: () => {},
  })
  return { rows, count: differences.count, sentences: differences.sentences }
}

function copies(count: number): [CopyInMemory, CopyInMemory, CopyInMemory] {
  const table = tableOf(count)
  return [new CopyInMemory(regionA, table), new CopyInMemory(regionB, table), new CopyInMemory(regionC, table)]
}

void test('identical replicas, including empty ones, have no differences and all rows are counted', async () => {
  assert.deepEqual(await compared(copies(95)), { rows: 95, count: 0, sentences: [] })
  assert.deepEqual(await compared(copies(0)), { rows: 0, count: 0, sentences: [] })
})

void test('changed, missing and extra rows are reported with their regions and values', async () => {
  const [a, b, c] = copies(95)
  c.table.set('17', row(7))
  b.table.delete('41')
  b.table.set('96', row(1))
  assert.deepEqual(await compared([a, b, c]), {
    rows: 96,
    count: 3,
    sentences: [
      'orders 17: quantity is 1 in a, b and 7 in c',
      'orders 41: missing in b, present in a, c',
      'orders 96: missing in a, c, present in b',
    ],
  })
})

void test('with an empty replica, all rows differ, 20 are described, and ranges stay within the batch size', async () => {
  const [a, b, c] = copies(500)
  c.table.clear()
  const found = await compared([a, b, c])
  assert.deepEqual([found.count, found.sentences.length, found.rows], [500, 20, 500])
  assert.ok(a.maxRows <= 10, `${a.maxRows} rows at once`)
  const primary = new CopyInMemory(regionA, new Map())
  const standby = new CopyInMemory(regionB, tableOf(500))
  assert.equal((await compared([primary, standby])).count, 500)
  assert.ok(standby.maxRows <= 10, `${standby.maxRows} rows at once`)
})

void test('a difference that disappears after replication catches up is not reported', async () => {
  const [a, b, c] = copies(95)
  c.table.delete('50')
  b.table.set('60', row(9))
  const catchUp = (): void => {
    c.table.set('50', row(1))
    b.table.set('60', row(1))
  }
  assert.equal((await compared([a, b, c], 10, catchUp)).count, 0)
})

void test('exactly the planted differences are found', async () => {
  const plant = fc.record({ copy: fc.nat(2), key: fc.integer({ min: 1, max: 60 }), quantity: fc.option(fc.nat(3)) })
  await fc.assert(
    fc.asyncProperty(fc.array(plant, { maxLength: 12 }), fc.integer({ min: 1, max: 70 }), async (plants, atATime) => {
      const all = copies(50)
      for (const { copy, key, quantity } of plants)
        if (quantity === null) all[copy]?.table.delete(String(key))
        else all[copy]?.table.set(String(key), row(quantity))
      const keys = Array.from({ length: 60 }, (_, index) => String(index + 1))
      const wrong = keys.filter((key) => new Set(all.map(({ table }) => table.get(key))).size > 1)
      const found = await compared(all, atATime)
      assert.equal(found.count, wrong.length)
      assert.deepEqual(
        found.sentences.map((sentence) => /^orders (\d+):/.exec(sentence)?.[1]),
        wrong.slice(0, 20),
      )
    }),
    { numRuns: 300 },
  )
})
