// The places for backups, which survive the loss of region a.
import { glob, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { ComposeWorld } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import type { Instance } from '#compose/topology.ts'
import { sum } from '#util/distribution.ts'
import { volumeRoot } from '#world/running-world.ts'
import { backupVolume, dumpFolder } from '../generation/generate.ts'
import { regionB } from '../topology.ts'

export interface Place {
  /** A container that mounts it. */
  readonly owner: Instance
  readonly path: string
}

/** A file's time can lag behind the clock by one tick. */
const clockTickMs = 20

/** The stated folder, the dumps, the volumes under `outside`, and those of the services there. Each is listed once. */
export function listPlaces({ topology, outline, settings }: Definition): readonly Place[] {
  const owners = topology.instances.filter(({ site, isGenerated }) => site !== regionB && !isGenerated)
  const places = owners.flatMap((owner) =>
    outline.services.get(owner.source)!.volumes.flatMap(({ source = '', target: path, read_only: isReadOnly }) => {
      const isDump = path === dumpFolder && topology.secondRegion!.replicated.includes(owner.source)
      const isOfOutsideService = settings.outside.includes(owner.source) && !isReadOnly
      const isShared = source === backupVolume || settings.outside.includes(source)
      return isDump || isOfOutsideService || isShared
        ? [[source || `${owner.source}:${path}`, { owner, path }] as const]
        : []
    }),
  )
  return [...new Map(places).values()]
}

async function measurePlace(world: ComposeWorld, { owner, path }: Place, sinceMs: number, signal: AbortSignal) {
  const script = `find "$1" -type f -newerct "@$2" -printf '%s\\n' 2>/dev/null | awk '{ sum += $1 } END { printf "%.0f", sum }'`
  let output = ''
  const argv = ['sh', '-c', script, 'sh', volumeRoot(0) + path, `${(sinceMs - clockTickMs) / 1000}`]
  await world.execInVolumes(owner, [path], argv, { onOutput: (bytes) => (output += String(bytes)), signal })
  return Number(output)
}

/** The size of the files that were written to these places since this time of the world's wall clock. */
export async function measureNewFiles(
  world: ComposeWorld,
  places: readonly Place[],
  sinceMs: number,
  signal: AbortSignal,
): Promise<number> {
  return sum(await Promise.all(places.map((place) => measurePlace(world, place, sinceMs, signal))))
}

export interface FolderSize {
  readonly files: number
  readonly bytes: number
  /** The latest modification, or 0 without a file. */
  readonly newestMs: number
}

/** Measures the files in a folder of this machine. */
export async function measureFolder(folder: string): Promise<FolderSize> {
  const size = { files: 0, bytes: 0, newestMs: 0 }
  for await (const entry of glob(['**', '**/.*', '**/.*/**'], { cwd: folder, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const { size: bytes, mtimeMs } = await stat(join(entry.parentPath, entry.name))
    size.files += 1
    size.bytes += bytes
    size.newestMs = Math.max(size.newestMs, mtimeMs)
  }
  return size
}
