// Finds the folders to which a service could write before a move, and can no longer.
// A copy made by root causes that, and so does a backup that protects its files.
import type { Target } from '#schema/topology/service.ts'
import { volumeRoot } from '#world/running-world.ts'
import type { ComposeWorld } from '../../health.ts'

type AccessWorld = Pick<ComposeWorld, 'execInVolumes' | 'usersOf'>

/** The owner of each folder that the user of a process owns and may write to, by its path. Root needs no permission. */
export type WriteAccess = ReadonlyMap<string, number>

interface Folder {
  readonly owner: number
  readonly mode: number
}

/** The user's groups are unknown, so a folder that its group may write to counts as writable. */
const mayWrite = (user: number, { owner, mode }: Folder): boolean => (mode & (owner === user ? 0o200 : 0o022)) !== 0

/** Returns all folders in the mounts, by their paths. */
async function findFolders(
  world: AccessWorld,
  container: Target,
  mounts: readonly string[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Folder>> {
  // `find` fails if the app removes a folder meanwhile, which leaves the others valid.
  const script = `find "$@" -xdev -type d -printf '%U:%m %p\\0'; true`
  const roots = mounts.map((mount, index) => volumeRoot(index) + mount)
  const chunks: Buffer[] = []
  const argv = ['bash', '-c', script, 'find-folders', ...roots]
  await world.execInVolumes(container, mounts, argv, { onOutput: (bytes) => chunks.push(bytes), signal })
  const folders = new Map<string, Folder>()
  for (const record of Buffer.concat(chunks).toString().split('\0').slice(0, -1)) {
    const path = record.slice(record.indexOf(' ') + 1)
    const index = roots.findIndex((root) => `${path}/`.startsWith(`${root}/`))
    const mode = Number.parseInt(record.slice(record.indexOf(':') + 1), 8)
    folders.set(path.slice(volumeRoot(index).length), { owner: Number.parseInt(record), mode })
  }
  return folders
}

/** @param container it must be running or paused */
export async function readWriteAccess(
  world: AccessWorld,
  container: Target,
  mounts: readonly string[],
  signal: AbortSignal,
): Promise<WriteAccess> {
  const users = mounts.length === 0 ? [] : (await world.usersOf(container)).filter((user) => user !== 0)
  if (users.length === 0) return new Map()
  const folders = [...(await findFolders(world, container, mounts, signal))]
  const own = folders.filter(([, folder]) => users.includes(folder.owner) && mayWrite(folder.owner, folder))
  return new Map(own.map(([path, { owner }]) => [path, owner]))
}

/**
 * Returns the folders to which their former owner may no longer write.
 * @param successor its service must have started, because many images correct the owners at their start
 */
export async function findUnwritableFolders(
  world: AccessWorld,
  successor: Target,
  mounts: readonly string[],
  before: WriteAccess,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (before.size === 0) return []
  const after = await findFolders(world, successor, mounts, signal)
  const changed = [...before].filter(([path, owner]) => after.has(path) && !mayWrite(owner, after.get(path)!))
  if (changed.length === 0) return []
  // A service that now runs as the new owner, or only as root, has lost nothing.
  const users = await world.usersOf(successor)
  return changed.flatMap(([path, owner]) => (users.includes(owner) ? path : [])).toSorted()
}
