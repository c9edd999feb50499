// Counts the rows or keys in which two manifests of a table differ.
import { setImmediate } from 'node:timers/promises'
import type { StoredTable } from '#databases/contents.ts'
import type { ComparedTable } from '#schema/record/manifests.ts'
import { NumberFile } from './number-file.ts'
import type { StoreManifest } from './store-manifest.ts'

type Blocks = Iterable<Float64Array>
type Partition = readonly [before: Blocks, after: Blocks]
type Manifests = readonly [before: StoreManifest, after: StoreManifest]

/** The digests that are compared in memory at one time. They take about 20 MB. */
const partitionLength = 400_000

/** Whether a restore has computed the rows again, so that they cannot be compared. */
export const isRecomputed = (before: StoreManifest, after: StoreManifest, { id }: StoredTable): boolean =>
  before.tables.get(id)?.origin !== after.tables.get(id)?.origin

/** Divides the digests of both manifests by their values, so that equal ones are in the same partition. */
async function* partition(manifests: Manifests, { id, unit }: StoredTable): AsyncGenerator<Partition> {
  const [before, after] = manifests
  const read = ({ file, tables }: StoreManifest): Blocks => file.read(tables.get(id)?.extents ?? [])
  const total = (before.tables.get(id)?.count ?? 0) + (after.tables.get(id)?.count ?? 0)
  const count = Math.ceil(total / partitionLength)
  if (count <= 1) {
    yield [read(before), read(after)]
    return
  }
  using cleanup = new DisposableStack()
  const width = unit === 'key' ? 2 : 1
  async function divide(manifest: StoreManifest): Promise<readonly NumberFile[]> {
    const files = Array.from({ length: count }, () => cleanup.use(new NumberFile(manifest.file.folder)))
    for (const block of read(manifest)) {
      for (let at = 0; at < block.length; at += 1) files[(block[at - (at % width)]! >>> 0) % count]!.append(block[at]!)
      // Let the drill's timers and signals run.
      await setImmediate()
    }
    return files
  }
  const earlierFiles = await divide(before)
  for (const [index, file] of (await divide(after)).entries()) {
    yield [earlierFiles[index]!.read(), file.read()]
    await setImmediate()
  }
}

/** A table may have equal rows, each of which counts. */
async function compareRows(manifests: Manifests, table: StoredTable): Promise<ComparedTable> {
  const [before, after] = manifests.map(({ tables }) => tables.get(table.id))
  const counts = { name: table.name, unit: table.unit, before: before?.count ?? null, after: after?.count ?? null }
  if (before === undefined || after === undefined)
    return { ...counts, gone: before?.count ?? 0, added: after?.count ?? 0 }
  if (before.count === after.count && before.sum === after.sum) return { ...counts, gone: 0, added: 0 }
  let kept = 0
  for await (const [earlier, later] of partition(manifests, table)) {
    const unmatched = new Map<number, number>()
    for (const block of earlier) for (const digest of block) unmatched.set(digest, (unmatched.get(digest) ?? 0) + 1)
    for (const block of later)
      for (const digest of block) {
        const copies = unmatched.get(digest) ?? 0
        if (copies === 0) continue
        unmatched.set(digest, copies - 1)
        kept += 1
      }
  }
  return { ...counts, gone: before.count - kept, added: after.count - kept }
}

/** Leaves out each key that had expired, according to either manifest, when the later one ended. */
async function compareKeys(manifests: Manifests, table: StoredTable): Promise<ComparedTable> {
  const nowMs = Math.max(...manifests.map(({ endMs }) => endMs))
  const compared = { name: table.name, unit: table.unit, before: 0, after: 0, gone: 0, added: 0 }
  for await (const [earlier, later] of partition(manifests, table)) {
    const expired = new Set<number>()
    function readKeys(blocks: Blocks): ReadonlySet<number> {
      const keys = new Set<number>()
      for (const block of blocks)
        for (let at = 0; at < block.length; at += 2) (block[at + 1]! <= nowMs ? expired : keys).add(block[at]!)
      return keys
    }
    const listed = [readKeys(earlier), readKeys(later)] as const
    const before = listed[0].difference(expired)
    const after = listed[1].difference(expired)
    compared.before += before.size
    compared.after += after.size
    compared.gone += before.difference(after).size
    compared.added += after.difference(before).size
  }
  return compared
}

/** Compares every table of either manifest. */
export async function compareTables(before: StoreManifest, after: StoreManifest): Promise<readonly ComparedTable[]> {
  const compared: ComparedTable[] = []
  for (const table of new Map([...after.tables, ...before.tables]).values()) {
    if (isRecomputed(before, after, table)) continue
    const compare = table.unit === 'key' ? compareKeys : compareRows
    compared.push(await compare([before, after], table))
  }
  return compared.toSorted((left, right) => left.name.localeCompare(right.name, 'en'))
}
