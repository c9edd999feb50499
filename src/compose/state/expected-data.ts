// Names what a real backup should have: the definitions, the filled tables and the filled folders of an ordinary world.
import type { RestEvidence } from '#schema/record/manifests.ts'
import { compareFiles } from './manifest/files.ts'
import type { StoreManifest } from './manifest/store-manifest.ts'
import type { StackManifest } from './stack-manifest.ts'

export type NamedData = NonNullable<RestEvidence['lackedByBackup']>[number]

interface ListedStore {
  readonly holder: string
  /** Set for an SQLite database. */
  readonly path: string | undefined
  readonly contents: StoreManifest
}

function storesOf(manifest: StackManifest): readonly ListedStore[] {
  return [...manifest].flatMap(([{ holder }, { store, files }]) => {
    const databases = typeof files === 'object' ? [...files.databases] : []
    const stores = [[undefined, store] as const, ...databases.map(([path, { contents }]) => [path, contents] as const)]
    return stores.flatMap(([path, contents]) =>
      typeof contents === 'object' ? { holder: holder.service, path, contents } : [],
    )
  })
}

const tablesOf = ({ tables }: StoreManifest) => [...tables.values()].filter(({ unit }) => unit !== 'key')

/** Names every table and definition. */
export function listDefinitions(manifest: StackManifest): readonly NamedData[] {
  return storesOf(manifest).flatMap(({ holder, path, contents }) => {
    const tables = tablesOf(contents).map(({ name }) => ({ name, label: `table ${name}` }))
    return [...tables, ...contents.definitions.values()].map(({ name, label }) => ({ holder, path, name, label }))
  })
}

/** Names each table with a row, each sequence that is ahead of its column, and each folder with a file. */
export async function listFilled(manifest: StackManifest): Promise<readonly NamedData[]> {
  const ofStores = storesOf(manifest).flatMap(({ holder, path, contents }) => {
    const tables = tablesOf(contents).filter(({ count }) => count > 0)
    const sequences = [...contents.sequences.values()].filter(({ position }) => position > 0n)
    return [
      ...tables.map(({ name, unit }) => ({ holder, path, name, label: `${unit}s of ${name}` })),
      ...sequences.map(({ name, label }) => ({ holder, path, name, label: `position of the ${label}` })),
    ]
  })
  const ofFolders = await Array.fromAsync(manifest, async ([{ holder, folders }, { files }]) => {
    const counted = typeof files === 'object' ? await compareFiles(files, files, folders) : []
    return counted.flatMap(({ path, total }) =>
      total > 0 ? { holder: holder.service, path, name: path, label: `files of ${path}` } : [],
    )
  })
  return [...ofStores, ...ofFolders.flat()]
}

export function findLacking(expected: readonly NamedData[], present: readonly NamedData[]): readonly NamedData[] {
  const keys = new Set(present.map((data) => JSON.stringify(data)))
  return expected.filter((data) => !keys.has(JSON.stringify(data)))
}

/** Like `findLacking`, but without the data that the manifest could not list. */
export async function findEmpty(filled: readonly NamedData[], manifest: StackManifest): Promise<readonly NamedData[]> {
  const isListed = ({ holder, path }: NamedData): boolean =>
    [...manifest].some(([data, { store, files }]) => {
      if (data.holder.service !== holder) return false
      if (path === undefined) return typeof store === 'object'
      return typeof files === 'object' && files.databases.get(path)?.damage === undefined
    })
  return findLacking(filled.filter(isListed), await listFilled(manifest))
}
