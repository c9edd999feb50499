import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { splitRecords } from './records.ts'
import { StoreManifest } from './store-manifest.ts'
import { canListStore, compareStores } from './stores.ts'

const openScratch = () => mkdtempDisposableSync(join(tmpdir(), 'firedrill-manifest-'))

function manifestOf(scratch: string, ...pieces: readonly string[]): StoreManifest {
  const manifest = new StoreManifest(scratch)
  manifest.beginTable({ id: 'orders', name: 'orders', unit: 'row' })
  const receive = splitRecords(0x0a, manifest.addRow)
  for (const piece of pieces) receive(Buffer.from(piece))
  return manifest
}

const rowsOf = (first: number, count: number): string =>
  Array.from({ length: count }, (_row, index) => `${first + index}\titem\n`).join('')

test('neither the order of the rows nor the pieces in which they arrive matter', async () => {
  using scratch = openScratch()
  const before = manifestOf(scratch.path, 'first row\nsecond row\n\n')
  const after = manifestOf(scratch.path, '\nsec', 'ond', ' row\nfirst row', '\n')
  const { tables } = await compareStores(before, after)
  assert.deepEqual(tables, [{ name: 'orders', unit: 'row', before: 3, after: 3, gone: 0, added: 0 }])
  assert.deepEqual(readdirSync(scratch.path), [])
})

test('a table that needs several partitions is counted exactly, with its equal rows', async () => {
  using scratch = openScratch()
  const before = manifestOf(scratch.path, rowsOf(0, 250_000), 'twice\ntwice\n')
  const after = manifestOf(scratch.path, 'twice\n', rowsOf(50_000, 250_007))
  const { tables } = await compareStores(before, after)
  assert.deepEqual(tables, [
    { name: 'orders', unit: 'row', before: 250_002, after: 250_008, gone: 50_001, added: 50_007 },
  ])
  assert.equal(readdirSync(scratch.path).length, 2)
})

test('a key that has expired by the clock of either manifest is left out of both', async () => {
  using scratch = openScratch()
  function keysOf(nowMs: number, keys: readonly (readonly [string, number])[]): StoreManifest {
    const manifest = new StoreManifest(scratch.path)
    manifest.beginTable({ id: 'db0', name: 'db0', unit: 'key' })
    for (const [text, expiresMs] of keys) manifest.addKey(text, expiresMs)
    manifest.addTime(nowMs)
    return manifest
  }
  const before = keysOf(1000, [
    ['kept', Infinity],
    ['kept', Infinity],
    ['expired', 1500],
    ['late copy', 1999],
    ['lost', 2001],
  ])
  const after = keysOf(2000, [
    ['kept', Infinity],
    ['late copy', 2003],
  ])
  const { tables } = await compareStores(before, after)
  assert.deepEqual(tables, [{ name: 'db0', unit: 'key', before: 2, after: 1, gone: 1, added: 0 }])
})

test('only the URL of a server whose database has the method can be listed', () => {
  const urls = ['postgresql://db', 'mariadb://db', 'redis://db', 'redis+sentinel://monitor/main', 'etcd://db']
  assert.deepEqual(urls.map(canListStore), [true, true, true, false, false])
})
