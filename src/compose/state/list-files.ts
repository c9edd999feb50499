// Lists the files that a running container has in its volumes or has written to its own layer. It needs no shell there.
import { hash } from 'node:crypto'
import type { Target } from '#schema/topology/service.ts'
import type { ComposeWorld } from '../health.ts'

export interface ListedFile {
  readonly modifiedMs: number
  readonly bytes: number
  /** Equal contents have the same digest. A large file has none. */
  digest?: string
  /** Set if it begins with the header of an SQLite database. */
  isSqlite?: true
  /** The number of different keys of the workload in its contents. Set only if it was searched, and has any. */
  keys?: number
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
  /** The empty folders that were created in the container's own layer. */
  readonly emptyFolders: readonly string[]
  /**
   * For each mount with too many files, the time of the oldest one that is listed. The container's own layer counts as
   * the mount `/`.
   */
  readonly cutoffsMs: ReadonlyMap<string, number>
}

/** A search of the files in the container's own layer and in some of its mounts. */
export interface KeySearch {
  readonly pattern: RegExp
  readonly mounts: readonly string[]
}

/** The limit for each mount. The newest files are listed, because they include those that the app has just written. */
const maxFiles = 20_000
const maxDigestBytes = 4 * 1024 * 1024
const maxSearchedBytes = 64 * 1024 * 1024
const digestLength = 16
const timeoutMs = 60_000

/**
 * In the container's layer, this lists the files whose ctime is later than the container's creation. Unlike `docker
 * diff`, that also finds the files in a snapshot's layer. On overlayfs, older folders are skipped, because they contain
 * no newer files.
 */
const script = String.raw`
cd /proc/1/root || exit 1
since=$1 pattern=$2 searched=$3; shift 3
[ "$(stat -fc %T .)" = overlayfs ] && skip=-prune || skip=-true
format='%T@ %s %p\n'
each() { cut -d' ' -f3- | xargs -rd'\n' "$@"; }
report() {
  sort -rn | head -n ${maxFiles} >/tmp/files
  sed "s/^/file /" /tmp/files
  sed -n "${maxFiles}s/ .*//p" /tmp/files | while read -r time; do echo "cutoff $time .$1"; done
  awk '$2 < ${maxDigestBytes}' /tmp/files | each sha1sum | sed 's/^\(.\{${digestLength}\}\)[^ ]* */digest \1 /'
  each head -vc15 </tmp/files | grep -aB1 '^SQLite format 3' | sed -n 's/^==> \(.*\) <==$/sqlite \1/p'
  grep -qxF -- "$1" <<<"$searched" || return
  awk '$2 < ${maxSearchedBytes}' /tmp/files | each grep -aoiPH -- "$pattern" | sort -u |
    sed 's/:[^:]*$//' | sort | uniq -c | sed 's/^ */keys /'
}
date '+now %s.%N'
find . -xdev -mindepth 1 -name $'*\n*' -prune -o ! -newerct "@$since" $skip -fprintf /tmp/image 'image %p\n' \
  -o -type d -empty -fprintf /tmp/folders 'folder %p\n' -o -type f -printf "$format" | report /
head -qn ${maxFiles} /tmp/image /tmp/folders
for mount; do find ".$mount" -xdev -name $'*\n*' -prune -o -type f -printf "$format" | report "$mount"; done
exit 0`

/** The digest that a listing has for a file with these contents. */
export const digestOf = (contents: Buffer): string => hash('sha1', contents).slice(0, digestLength)

export function parseListing(output: string): Omit<Listing, 'createdMs' | 'mounts'> {
  const files = new Map<string, ListedFile>()
  const imagePaths: string[] = []
  const emptyFolders: string[] = []
  const cutoffsMs = new Map<string, number>()
  for (const [, kind, first = '', size, path = ''] of output.matchAll(/^(\w+) (?:(\w\S*) )?(?:(\d+) )?\.(\/.*)$/gm)) {
    const file = files.get(path)
    if (kind === 'image') imagePaths.push(path)
    if (kind === 'folder') emptyFolders.push(path)
    if (kind === 'cutoff') cutoffsMs.set(path, 1000 * Number(first))
    if (kind === 'file') files.set(path, { modifiedMs: 1000 * Number(first), bytes: Number(size) })
    if (file === undefined) continue
    if (kind === 'digest') file.digest = first
    if (kind === 'keys') file.keys = Number(first)
    if (kind === 'sqlite') file.isSqlite = true
  }
  return { listedMs: 1000 * Number(/^now (\S+)/.exec(output)?.[1]), files, imagePaths, emptyFolders, cutoffsMs }
}

/** Returns undefined if the files cannot be listed, which leaves them unverified. */
export async function listFiles(
  world: ComposeWorld,
  target: Target,
  mounts: readonly string[],
  search?: KeySearch,
): Promise<Listing | undefined> {
  const { createdMs } = await world.storageOf(target)
  const searchArguments = search === undefined ? ['', ''] : [search.pattern.source, ['/', ...search.mounts].join('\n')]
  const argv = ['bash', '-c', script, 'bash', String(createdMs / 1000), ...searchArguments, ...mounts]
  const result = await world.execWithTools(target, argv, timeoutMs).catch(() => null)
  return result?.exitCode === 0 ? { ...parseListing(result.stdout), createdMs, mounts } : undefined
}
