// Lists the files that a running container has in its volumes or has written to its own layer. It needs no shell there.
import type { Target } from '#schema/topology/service.ts'
import type { ComposeWorld } from '../health.ts'

export interface ListedFile {
  readonly modifiedMs: number
  /** Equal contents have the same digest. For a large file, it is only the size. */
  digest: string
  hasKey: boolean
}

export interface Listing {
  /** This time and `modifiedMs` are on the clock of the container's host. */
  readonly listedMs: number
  readonly createdMs: number
  readonly mounts: readonly string[]
  /** The files, by absolute path. */
  readonly files: ReadonlyMap<string, ListedFile>
  /** The image's own files and folders that are next to a written one. */
  readonly imagePaths: readonly string[]
  readonly isComplete: boolean
}

const maxEntries = 20_000
const timeoutMs = 60_000
const keyPattern = String.raw`PRIVATE KEY-----|(secret|key|salt|token|passw)[a-z_]*[^a-z0-9]{1,8}[^[:space:]"']{32}|^[a-z0-9+/=_-]{32,}$`

/**
 * Lists the files whose ctime is later than the container's creation. Unlike `docker diff`, this also finds the files
 * in a snapshot's layer. On overlayfs, older folders are skipped, because they contain no newer files.
 */
const script = String.raw`
cd /proc/1/root || exit 1
since=$1 pattern=$2; shift 2
[ "$(stat -fc %T .)" = overlayfs ] && skip=-prune || skip=-true
unwanted=(-name node_modules -o -name __pycache__ -o -name $'*\n*')
mounts=("$@")
written() {
  find . -xdev -mindepth 1 \( "${'$'}{unwanted[@]}" \) -prune -o ! -newerct "@$since" $skip -printf "$old" -o -type f "$@"
  for mount in "${'$'}{mounts[@]}"; do find ".$mount" -xdev \( "${'$'}{unwanted[@]}" \) -prune -o -type f "$@"; done
}
date '+now %s.%N'
old='image %p\n' written -printf 'file %T@ %s %p\n' | head -n ${maxEntries}
old= written -size -4096k -print0 | head -zn ${maxEntries} | xargs -0r sha1sum | sed 's/^\(.\{16\}\)[^ ]* */digest \1 /'
old= written -size -64k -print0 | head -zn ${maxEntries} | xargs -0r grep -lIiE -e "$pattern" | sed 's/^/key /'
exit 0`

export function parseListing(output: string): Omit<Listing, 'createdMs' | 'mounts'> {
  const files = new Map<string, ListedFile>()
  const imagePaths: string[] = []
  let entries = 0
  for (const [, kind, first = '', size = '', path = ''] of output.matchAll(
    /^(\w+) (?:(\w\S*) )?(?:(\d+) )?\.(\/.*)$/gm,
  )) {
    const file = files.get(path)
    if (kind === 'image') imagePaths.push(path)
    if (kind === 'file') files.set(path, { modifiedMs: 1000 * Number(first), digest: size, hasKey: false })
    if (kind === 'image' || kind === 'file') entries += 1
    if (kind === 'digest' && file) file.digest = first
    if (kind === 'key' && file) file.hasKey = true
  }
  return {
    listedMs: 1000 * Number(/^now (\S+)/.exec(output)?.[1]),
    files,
    imagePaths,
    isComplete: entries < maxEntries,
  }
}

/** Lists a container's files. If that fails, the listing is empty and marked as incomplete. */
export async function listFiles(world: ComposeWorld, target: Target): Promise<Listing> {
  const { mounts, createdMs } = await world.storageOf(target)
  const argv = ['bash', '-c', script, 'bash', String(createdMs / 1000), keyPattern, ...mounts]
  const result = await world.execWithTools(target, argv, timeoutMs).catch(() => null)
  const listing = parseListing(result?.stdout ?? '')
  return { ...listing, mounts, createdMs, isComplete: listing.isComplete && result?.exitCode === 0 }
}
