// Separates a store's own data from its other mounts, which may hold a key or a certificate that no replica receives.
import { posix } from 'node:path'
import { databaseOf } from '#databases/registry.ts'
import type { ReplicaServer } from '#databases/replication.ts'
import { parseDatabaseUrl } from '#databases/url.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import { isWithinPath } from '#util/paths.ts'
import type { ComposeWorld } from '../health.ts'
import type { Definition } from '../load/definition.ts'
import { runIn } from '../run-in.ts'
import type { Instance } from '../topology.ts'

export interface Mount {
  readonly path: string
  readonly place: NonNullable<StateItem['place']>
  /** The volume's name, or the path on the host. Undefined for an anonymous volume, and for a part of a volume. */
  readonly source: string | undefined
}

export interface StoreMounts {
  /** The mounts with the server's own files. */
  readonly own: readonly Mount[]
  /** The other mounts, and the files and folders that are beside the server's own in one mount. */
  readonly others: readonly Mount[]
}

const timeoutMs = 10_000
const processRoot = '/proc/1/root'
const resolveLinks = 'for path; do readlink -f "$path" || echo "$path"; done'

/** The URL with which the topology logs in to a store, if it has one. */
export function urlOfStore({ settings }: Definition, store: Instance): string | undefined {
  const { dependencies, workload } = settings
  const memberUrl = store.role === 'replica' && typeof workload === 'string' ? workload : undefined
  return dependencies[store.duplicateOf ?? store.source]?.url ?? memberUrl
}

/** Undefined if the topology has no URL for the store. */
export function serverOf(world: ComposeWorld, definition: Definition, store: Instance): ReplicaServer | undefined {
  const url = urlOfStore(definition, store)
  if (url === undefined) return undefined
  const run: ReplicaServer['run'] = (argv, variables) => runIn(world, store, argv, variables, timeoutMs)
  return { url: parseDatabaseUrl(url), host: store.networkOwner, run }
}

/** Follows the symbolic links in the server's container, such as `/var/run` or Postgres's `pg_wal`. */
async function resolvePaths({ run }: ReplicaServer, paths: readonly string[]): Promise<readonly string[]> {
  return (await run(['sh', '-c', resolveLinks, 'sh', ...paths])).split('\n')
}

/** The real paths of the server's data, sockets and locks. Undefined if its database has no way to ask for them. */
export async function findOwnPaths(server: ReplicaServer): Promise<readonly string[] | undefined> {
  const stated = await databaseOf(server.url.scheme).replication?.listOwnPaths(server)
  // A relative path is within the data folder.
  const absolute = stated?.filter((path) => posix.isAbsolute(path))
  return absolute && resolvePaths(server, absolute)
}

/** The widest paths around these files that contain none of the server's own. */
export function findEntriesBeside(ownPaths: readonly string[], files: readonly string[]): readonly string[] {
  function widen(path: string): string {
    const parent = posix.dirname(path)
    return ownPaths.some((own) => isWithinPath(parent, own)) ? path : widen(parent)
  }
  return [...new Set(files.map(widen))].toSorted()
}

async function listFilesBeside(world: ComposeWorld, store: Instance, folder: string, skipped: readonly string[]) {
  const pruning = skipped.flatMap((path) => ['-path', processRoot + path, '-prune', '-o'])
  const find = ['find', processRoot + folder, '-xdev', ...pruning, '-type', 'f', '-printf', String.raw`%P\n`]
  const { stdout } = await world.execWithTools(store, find, timeoutMs)
  const names = stdout.split('\n').filter(Boolean)
  return names.map((name) => posix.join(folder, name))
}

async function askServer(
  world: ComposeWorld,
  definition: Definition,
  store: Instance,
  mounts: readonly Mount[],
): Promise<StoreMounts | undefined> {
  const server = serverOf(world, definition, store)
  const ownPaths = server && (await findOwnPaths(server))
  if (server === undefined || ownPaths === undefined) return undefined
  const statedPaths = mounts.map(({ path }) => path)
  const realPaths = await resolvePaths(server, statedPaths)
  const own: Mount[] = []
  const others: Mount[] = []
  for (const [index, mount] of mounts.entries()) {
    const folder = realPaths[index]!
    const isOwn = ownPaths.some((path) => isWithinPath(path, folder))
    const isMixed = !isOwn && ownPaths.some((path) => isWithinPath(folder, path))
    if (isOwn || isMixed) own.push(mount)
    else others.push(mount)
    if (!isMixed) continue
    // Volumes share a device, so `find` would enter the inner ones.
    const innerMounts = realPaths.filter((path) => path !== folder && isWithinPath(folder, path))
    const files = await listFilesBeside(world, store, folder, [...ownPaths, ...innerMounts])
    others.push(...findEntriesBeside(ownPaths, files).map((path) => ({ ...mount, path, source: undefined })))
  }
  return { own, others }
}

/** If the server does not say where its data is, all mounts count as its own, and the store remains a single part. */
export async function splitStoreMounts(
  world: ComposeWorld,
  definition: Definition,
  store: Instance,
  mounts: readonly Mount[],
): Promise<StoreMounts> {
  const whole = { own: mounts, others: [] }
  if (mounts.length === 0) return whole
  // The account may lack the right to ask, or the image may lack the client program.
  return (await askServer(world, definition, store, mounts).catch(() => undefined)) ?? whole
}
