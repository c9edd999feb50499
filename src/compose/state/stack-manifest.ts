// Takes and compares the manifests of all containers that hold an app's data.
import type { Contents } from '#databases/contents.ts'
import type { ComparedDatabase, ComparedHolder } from '#schema/record/manifests.ts'
import { messageOf } from '#util/errors.ts'
import { mapStrings } from '#util/json-strings.ts'
import { isWithinPath } from '#util/paths.ts'
import type { Redact } from '#util/secrets.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import type { ComposeWorld } from '../health.ts'
import type { Instance } from '../topology.ts'
import { compareFiles, type FileManifest, takeFileManifest } from './manifest/files.ts'
import type { Lister } from './manifest/listers.ts'
import { readSqliteDatabases, type SqliteManifest } from './manifest/sqlite.ts'
import { StoreManifest } from './manifest/store-manifest.ts'
import { compareStores } from './manifest/stores.ts'

/** The data of a container that serves before the loss. */
export interface HeldData {
  readonly holder: Instance
  /** Set for a store that firedrill can list. */
  readonly list: Lister | undefined
  readonly mounts: readonly string[]
  readonly sqliteFiles: readonly string[]
  /** The mounts, and the paths within them that the topology copies or accepts. */
  readonly folders: readonly string[]
}

/** A string is the reason why the manifest could not be taken. */
interface HolderManifest {
  readonly store: StoreManifest | string | undefined
  readonly files: (FileManifest & Readonly<{ databases: ReadonlyMap<string, SqliteManifest> }>) | string | undefined
}

export type ManifestOptions = Pick<Contents, 'needsOneRow'>

export type StackManifest = ReadonlyMap<HeldData, HolderManifest>

export interface ManifestScope {
  readonly world: ComposeWorld
  /** A temporary folder for the digests. */
  readonly scratch: string
  readonly redact: Redact
  readonly signal: AbortSignal
}

/** @param places the container in which to look for each holder's data */
export async function takeStackManifest(
  { world, scratch, redact, signal }: ManifestScope,
  places: ReadonlyMap<HeldData, Instance>,
  options?: ManifestOptions,
): Promise<StackManifest> {
  const describe = (error: unknown): string => redact(messageOf(error))
  const entries = [...places].map(async ([data, container]): Promise<[HeldData, HolderManifest]> => {
    const { list, mounts, sqliteFiles } = data
    async function takeStore(listContents: Lister): Promise<StoreManifest> {
      const contents = new StoreManifest(scratch, options)
      await listContents(world, container, contents, signal)
      return contents
    }
    async function takeFiles(): Promise<HolderManifest['files']> {
      const [listed, databases] = await Promise.all([
        takeFileManifest(world, container, mounts, scratch, signal),
        readSqliteDatabases({ world, scratch, signal }, container, sqliteFiles, { withRows: true }),
      ])
      return { ...listed, databases }
    }
    const [store, files] = await Promise.all([
      list && takeStore(list).catch(describe),
      mounts.length === 0 ? undefined : takeFiles().catch(describe),
    ])
    return [data, { store, files }]
  })
  const manifest = new Map(await Promise.all(entries))
  throwIfInterrupted(signal)
  return manifest
}

async function compareDatabase(path: string, before: SqliteManifest, after: SqliteManifest): Promise<ComparedDatabase> {
  const store = before.contents && after.contents && (await compareStores(before.contents, after.contents))
  return { path, store, damage: { before: before.damage, after: after.damage }, hasLog: after.hasLog }
}

async function compareHolder(
  { holder, folders }: HeldData,
  before: HolderManifest,
  after: HolderManifest,
  redact: Redact,
): Promise<ComparedHolder> {
  const compared: ComparedHolder = { holder: holder.service }
  if (typeof before.store === 'object' && typeof after.store === 'object')
    compared.store = await compareStores(before.store, after.store)
  else compared.storeError = [before.store, after.store].find((store) => typeof store === 'string')
  if (typeof before.files === 'object' && typeof after.files === 'object') {
    const [earlier, later] = [before.files.databases, after.files.databases]
    const paths = [...earlier.keys()].filter((path) => later.has(path))
    const databases = await Array.fromAsync(paths, (path) =>
      compareDatabase(path, earlier.get(path)!, later.get(path)!),
    )
    const innermostFirst = folders.toSorted((left, right) => right.length - left.length)
    const byFolder = Map.groupBy(databases, ({ path }) => innermostFirst.find((folder) => isWithinPath(folder, path)))
    compared.folders = (await compareFiles(before.files, after.files, folders, paths)).map((folder) => ({
      ...folder,
      examples: mapStrings(folder.examples, redact),
      databases: byFolder.get(folder.path)?.map((database) => ({
        ...database,
        ...mapStrings({ path: database.path, damage: database.damage }, redact),
      })),
    }))
  } else compared.filesError = [before.files, after.files].find((files) => typeof files === 'string')
  return compared
}

/** Compares the holders that both manifests have. */
export function compareStackManifests(
  before: StackManifest,
  after: StackManifest,
  redact: Redact,
): Promise<readonly ComparedHolder[]> {
  const shared = [...after].filter(([data]) => before.has(data))
  return Array.fromAsync(shared, ([data, later]) => compareHolder(data, before.get(data)!, later, redact))
}
