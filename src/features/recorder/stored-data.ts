// Lists what an app has stored, so that a visit can be compared with its replay.
import type { Contents, OnLine, StoredTable } from '#databases/contents.ts'
import { type ComposeWorld, findContainer } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import { isStore } from '#compose/state/inventory.ts'
import { listFiles } from '#compose/state/list-files.ts'
import { digestRow } from '#compose/state/manifest/row-digest.ts'
import { canListStore, listStore } from '#compose/state/manifest/stores.ts'
import { urlOfStore } from '#compose/state/store-mounts.ts'
import type { Instance } from '#compose/topology.ts'
import { EnvironmentError } from '#util/errors.ts'
import { isWithinPath } from '#util/paths.ts'
import type { StoredData } from './proof.ts'

const digestRange = 2 ** 52

/** Keeps one digest for each table, and notes which of the texts its rows contain. */
class TableDigests implements Contents {
  readonly digests = new Map<string, number>()
  readonly found = new Map<string, Set<string>>()
  readonly #texts: readonly string[]
  #table = ''

  constructor(texts: readonly string[]) {
    this.#texts = texts
  }

  beginTable({ name }: StoredTable): void {
    this.#table = name
    this.found.set(name, this.found.get(name) ?? new Set())
  }

  readonly addRow: OnLine = (bytes, start, end) => {
    this.#add(digestRow(bytes, start, end))
    const row = bytes.toString('utf8', start, end)
    for (const text of this.#texts) if (row.includes(text)) this.found.get(this.#table)!.add(text)
  }

  /** A key that expires is a copy or a session, so the texts need not arrive in it. */
  addKey(text: string, expiresMs: number): void {
    const bytes = Buffer.from(text)
    if (expiresMs === Infinity) this.addRow(bytes, 0, bytes.length)
  }

  #add(digest: number): void {
    this.digests.set(this.#table, ((this.digests.get(this.#table) ?? 0) + (digest % digestRange)) % digestRange)
  }

  // A visit that changes a definition also stores the rows that describe it.
  define(): void {}
  addSequence(): void {}
  addTime(): void {}
  addJobRun(): void {}
}

interface Scene {
  readonly world: ComposeWorld
  readonly definition: Definition
  readonly texts: readonly string[]
  readonly signal: AbortSignal
}

const nothing: StoredData = { places: {}, texts: {}, files: [], unlisted: [] }

async function listTables({ world, definition, texts, signal }: Scene, store: Instance): Promise<StoredData> {
  const url = urlOfStore(definition, store)
  const unlisted = { ...nothing, unlisted: [store.source] }
  if (url === undefined || !canListStore(url)) return unlisted
  const tables = new TableDigests(texts)
  try {
    await listStore(world, store, url, tables, signal)
  } catch (error) {
    // The result names the store, and a drill gives the server's error.
    if (error instanceof EnvironmentError && !signal.aborted) return unlisted
    throw error
  }
  const placeOf = (table: string): string => `${store.source}:${table}`
  return {
    ...nothing,
    places: Object.fromEntries([...tables.digests].map(([table, digest]) => [placeOf(table), String(digest)])),
    texts: Object.fromEntries([...tables.found].map(([table, found]) => [placeOf(table), [...found]])),
  }
}

/** Each volume is a place. The container's own layer is none, because the app's start fills it. */
async function listFolders({ world }: Scene, app: Instance): Promise<StoredData> {
  const { mounts } = await world.storageOf(app)
  const folders = mounts.filter(({ isWritable }) => isWritable).map(({ path }) => path)
  const listing = await listFiles(world, app, folders)
  if (listing === undefined) return { ...nothing, unlisted: [app.source] }
  const files = [...listing.files]
  const places = folders.map((folder) => {
    const own = files.filter(([path]) => isWithinPath(folder, path))
    const lines = own.map(([path, { digest, modifiedMs }]) => `${path} ${digest ?? modifiedMs}`).toSorted()
    const bytes = Buffer.from(lines.join('\n'))
    return [`${app.source}:${folder}`, String(digestRow(bytes, 0, bytes.length))] as const
  })
  return { ...nothing, places: Object.fromEntries(places), files: files.flatMap(([, { digest }]) => digest ?? []) }
}

/** Lists every running service, apart from the optional stores. @param texts the texts to look for in the rows */
export async function listStoredData(scene: Scene): Promise<StoredData> {
  const { world } = scene
  const { instances, dependencies = [] } = world.topology
  const containers = await world.containers()
  const isCopy = ({ service }: Instance): boolean =>
    dependencies.some((store) => store.service === service && (store.isOptional || store.replicaOf !== undefined))
  const running = instances.filter(
    (instance) =>
      findContainer(containers, instance)?.state === 'running' && !instance.isGenerated && !isCopy(instance),
  )
  const lists = await Promise.all(
    running.map((own) => (isStore(own) ? listTables(scene, own) : listFolders(scene, own))),
  )
  return {
    places: Object.fromEntries(lists.flatMap(({ places }) => Object.entries(places))),
    texts: Object.fromEntries(lists.flatMap(({ texts }) => Object.entries(texts))),
    files: lists.flatMap(({ files }) => files),
    unlisted: lists.flatMap(({ unlisted }) => unlisted),
  }
}
