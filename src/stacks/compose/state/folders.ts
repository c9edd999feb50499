// Compares the files of a service with those of its successor, and groups them into the folders that a recovery plan
// must copy.
import { posix } from 'node:path'
import { unescape } from 'node:querystring'
import type { FileCounts, StateItem } from '#schema/record/app-state.ts'
import type { Mount } from '../compose-model.ts'
import type { Listing } from './list-files.ts'

export interface Folder extends Pick<StateItem, 'kind' | 'files' | 'keyFiles'> {
  /** The path of the folder, or of a single file. */
  readonly path: string
  readonly isInVolume: boolean
  /** The names in the paths of the folder's missing files, without their extensions. */
  readonly missingNames: ReadonlySet<string>
}

const systemPath =
  /^\/(dev|proc|sys|run|var\/run|var\/lib\/(apt|dpkg)|etc\/(hosts|hostname|resolv\.conf|mtab|ssl\/certs)|\.dockerenv)(\/|$)|\/docker-init$/
const logOrCache =
  /\/\.?(logs?|([\w.-]*[-_.])?(op)?caches?([-_.][\w.-]*)?|npm)(\/|$)|[._]log([.-][\d-]+)?(\.gz)?$|\.(pid|lock|sock|pyc|php\.bin|cache)$|\/\.\w+_history$/i
const sessionPath = /\/(sessions?(\/|$)|sess_\w+$)/i
const derivedPath = /\/(te?mp|index(es|ers?)|indices|compiled|thumb(nail)?s)(\/|$)|\/\w+[-_]te?mp(\/|$)/i
/** Matches the files that an app keeps in a folder that is otherwise empty. */
const placeholderName = /^(\.|index\.(html?|php)$|readme|web\.config$)/i
/**
 * Matches file names with dates, IDs or hashes. The next file will have another name, so the whole folder must be
 * copied.
 */
const generatedName = /^\d|\d\D*\d\D*\d|^sess_/
/** If more files than this contain a secret key, they count as the app's data, and not as its configuration. */
const maxKeyFiles = 12
/**
 * The maximum number of files in one folder that are reported individually. With more, the whole folder is reported,
 * because a list would miss the next new file.
 */
const maxSingleFiles = 8
/** The number of levels below a folder that are inspected to decide whether it holds more than one kind of data. */
const layoutDepth = 2
const systemFolder = /^\/(etc|home|opt|usr|var)?$/
const temporaryFolder = /^(\/var)?\/tmp$/
const minNameLength = 3

const isWithin = (folder: string, path: string): boolean => path === folder || path.startsWith(posix.join(folder, '/'))
const childOf = (folder: string, path: string): string =>
  posix.join(folder, posix.relative(folder, path).split('/')[0]!)
const stemOf = (name: string): string => name.toLowerCase().replace(/(?<=.)\..*/, '')
const isNoise = (path: string): boolean => systemPath.test(path) || logOrCache.test(path)

function kindOfPath(path: string): Folder['kind'] {
  if (sessionPath.test(path)) return 'sessions'
  return derivedPath.test(path) ? 'derived' : 'files'
}

/** The names in a URL by which a page may refer to a file. */
export function namesIn(path: string): ReadonlySet<string> {
  const names = unescape(path)
    .split(/[/?&=]/)
    .map(stemOf)
  return new Set(names.filter(({ length }) => length >= minNameLength))
}

class FolderComparison {
  readonly #before: Listing
  readonly #after: Listing | undefined

  constructor(before: Listing, after: Listing | undefined) {
    this.#before = before
    this.#after = after
  }

  isLost(path: string): boolean {
    return this.#before.files.get(path)!.digest !== this.#after?.files.get(path)?.digest
  }

  #isAtStake(path: string): boolean {
    return this.#before.files.has(path) && !isNoise(path) && this.isLost(path)
  }

  /** Whether a path within a folder shows that the folder has more than one kind of data. */
  #isForeign(folder: string, path: string): boolean {
    const file = this.#before.files.get(path)
    if (file === undefined) return !placeholderName.test(posix.basename(path))
    if (file.hasKey && this.#isAtStake(path) && this.#after?.files.has(path)) return true
    // Further down, as in a Git repository, a folder of logs is part of the data.
    const near = posix.join(folder, ...posix.relative(folder, path).split('/').slice(0, layoutDepth))
    const isInBoth = near === path && !this.isLost(path) && !placeholderName.test(posix.basename(path))
    return isInBoth || isNoise(near) || kindOfPath(near) !== kindOfPath(folder)
  }

  /**
   * The widest folders that contain lost files, but no code, logs, generated keys or files that both sides have. @param
   * paths all known paths within the folder
   */
  findUnits(folder: string, paths: readonly string[]): readonly string[] {
    const lost = paths.filter((path) => this.#isAtStake(path))
    if (lost.length === 0) return []
    if (this.#before.files.has(folder)) return [folder]
    const children = [...new Set(lost.map((path) => childOf(folder, path)))]
    const isOpenEnded =
      children.every((child) => generatedName.test(posix.basename(child))) ||
      children.filter((child) => this.#before.files.has(child)).length > maxSingleFiles
    const isOfOneKind = () => kindOfPath(folder) !== 'files' || !paths.some((path) => this.#isForeign(folder, path))
    if (!systemFolder.test(folder) && (isOpenEnded || (!temporaryFolder.test(folder) && isOfOneKind()))) return [folder]
    const byChild = Map.groupBy(paths, (path) => childOf(folder, path))
    return children.flatMap((child) => this.findUnits(child, byChild.get(child)!))
  }

  #kindOf(path: string, files: readonly string[]): Folder['kind'] {
    if (files.length > 0 && files.every((file) => sessionPath.test(file))) return 'sessions'
    const isKey = (file: string): boolean =>
      this.#before.files.get(file)!.hasKey || /(secret|\bkeys?|\.pem)[^/]*$|_key(\.pub)?$/i.test(file)
    const mayBeKeys = kindOfPath(path) === 'files' && files.length > 0 && files.length <= maxKeyFiles
    return mayBeKeys && files.every(isKey) ? 'keys' : kindOfPath(path)
  }

  /** @param paths the files that belong to `path` */
  describe(path: string, paths: readonly string[], { isCopied }: { readonly isCopied: boolean }): Folder {
    const { files, mounts, listedMs, createdMs } = this.#before
    const own = paths.filter((file) => !isNoise(file))
    // Either side may have changed a copied file since it was listed.
    const isNewer = (file: string): boolean => isCopied && (this.#after?.files.get(file)?.modifiedMs ?? 0) > listedMs
    const { lost = [], kept = [] } = Object.groupBy(own, (file) =>
      this.isLost(file) && !isNewer(file) ? 'lost' : 'kept',
    )
    const missing = lost.filter((file) => !this.#after?.files.has(file))
    const modifiedMs = (file: string): number => files.get(file)!.modifiedMs
    const counts: FileCounts = {
      total: own.length,
      missing: missing.length,
      different: lost.length - missing.length,
      arrived: kept.filter((file) => modifiedMs(file) >= createdMs && !this.isLost(file)).length,
    }
    if (lost.length > 0) counts.oldestLostMs = Math.round(listedMs - Math.min(...lost.map(modifiedMs)))
    const names = missing.flatMap((file) =>
      file === path ? posix.basename(file) : posix.relative(path, file).split('/'),
    )
    const kind = this.#kindOf(path, own)
    return {
      kind: isCopied && kind === 'derived' ? 'files' : kind,
      path,
      isInVolume: mounts.some((mount) => isWithin(mount, path)),
      files: this.#before.isComplete && this.#after?.isComplete !== false ? counts : undefined,
      ...(kind === 'keys' && !own.includes(path) && { keyFiles: own.map((file) => posix.relative(path, file)) }),
      missingNames: new Set(names.map(stemOf)),
    }
  }
}

/**
 * Returns the copied paths, the folders with files that the successor lacks, and the rest of each volume.
 * @param after undefined if there is no successor
 */
export function compareFolders(before: Listing, after: Listing | undefined, copies: readonly string[]): Folder[] {
  const comparison = new FolderComparison(before, after)
  const isCopied = (path: string): boolean => copies.some((copy) => isWithin(copy, path))
  const roots = [...before.mounts.toSorted((left, right) => right.length - left.length), '/']
  const rootOf = (path: string): string => roots.find((root) => isWithin(root, path))!
  const uncopied = [...before.files.keys()].filter((path) => !isCopied(path))
  // Include the copied paths and inner volumes, so that a folder which contains one is not reported as a whole.
  const known = [...uncopied, ...before.imagePaths.filter((path) => rootOf(path) === '/'), ...copies]
  const units = roots.flatMap((root) => {
    const inner = before.mounts.filter((mount) => mount !== root && isWithin(root, mount))
    return comparison.findUnits(root, [...known.filter((path) => rootOf(path) === root), ...inner])
  })
  const volumes = before.mounts.filter((mount) => !isCopied(mount) && !isNoise(mount) && !units.includes(mount))
  const innermostFirst = [...units, ...volumes].toSorted((left, right) => right.length - left.length)
  const byFolder = Map.groupBy(uncopied, (file) => innermostFirst.find((folder) => isWithin(folder, file)))
  const describe = (path: string) => comparison.describe(path, byFolder.get(path) ?? [], { isCopied: false })
  const hasParts = (mount: string): boolean => [...units, ...copies].some((path) => isWithin(mount, path))
  const filesIn = (copy: string) => [...before.files.keys()].filter((file) => isWithin(copy, file))
  return [
    ...copies.map((copy) => comparison.describe(copy, filesIn(copy), { isCopied: true })),
    ...units.toSorted().map(describe),
    ...volumes.map(describe).filter(({ path, files }) => !hasParts(path) || files?.total !== 0),
  ]
}

/** A service's writable volumes in the user's compose file, and its copied paths. */
interface VolumeUser {
  readonly volumes: readonly Pick<Mount, 'source' | 'target'>[]
  readonly copies: readonly string[]
}

/**
 * Keeps the files of the service's own volumes. A shared volume belongs to the service that copies it, or else to its
 * first user, so that a plan names it once.
 */
export function keepOwnVolumes(listing: Listing, users: readonly VolumeUser[], own: VolumeUser): Listing {
  const copiesFrom = ({ copies }: VolumeUser, target: string): boolean =>
    copies.some((copy) => isWithin(target, copy) || isWithin(copy, target))
  const foreign = own.volumes.flatMap(({ source, target }) => {
    const mounts = users.flatMap((user) =>
      user.volumes.flatMap((mount) => (source && mount.source === source ? { user, target: mount.target } : [])),
    )
    const owner = mounts.find((mount) => copiesFrom(mount.user, mount.target)) ?? mounts[0]
    return owner === undefined || owner.user === own || copiesFrom(own, target) ? [] : target
  })
  // A generated region adds a volume around a copied path that has none.
  const isAdded = (mount: string): boolean =>
    own.volumes.every(({ target }) => target !== mount) && own.copies.some((copy) => isWithin(mount, copy))
  return {
    ...listing,
    mounts: listing.mounts.filter((mount) => !foreign.includes(mount) && !isAdded(mount)),
    files: new Map([...listing.files].filter(([path]) => !foreign.some((target) => isWithin(target, path)))),
    imagePaths: [...listing.imagePaths, ...foreign],
  }
}
