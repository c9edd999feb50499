// Compares the files of a service with those of its successor, for each volume and each other folder with written files.
import { posix } from 'node:path'
import { unescape } from 'node:querystring'
import type { Span } from '#schema/nanoseconds.ts'
import type { FileCounts, StateItem } from '#schema/record/app-state.ts'
import { isWithinPath } from '#util/paths.ts'
import type { Redact } from '#util/secrets.ts'
import type { Listing } from './list-files.ts'
import { holdsSentData, type SentData } from './written-files.ts'

export interface Folder extends Pick<StateItem, 'files' | 'newFiles' | 'examples'> {
  /** The path of the folder, or of a single file. */
  readonly path: string
  /** The names in the paths of the folder's missing files, without their extensions. */
  readonly missingNames: ReadonlySet<string>
}

export interface Comparison {
  readonly before: Listing
  readonly after: Listing
  /** The time within which a copy should have brought a file to the successor. */
  readonly copiedWithinMs: number
  /** In a generated region, the time from the drill's origin until its latest fault, on the clock of the listings. */
  readonly undisturbed?: Span | undefined
  /** Whether a backup brings this path to the successor. It need not keep the times of files. */
  readonly isRestored?: ((path: string) => boolean) | undefined
  /** Undefined if the successor has the same container, whose files may have changed but were not left behind. */
  readonly sent?: SentData | undefined
  readonly redact: Redact
}

/** The paths that Docker or the kernel provides. */
const systemPath = /^\/(dev|proc|sys|run|etc\/(hosts|hostname|resolv\.conf|mtab)|\.dockerenv)(\/|$)|\/docker-init$/
/** The folders that many programs share, so that each of their entries is reported separately. */
const sharedFolder = /^\/(etc|home|opt|usr|(var\/)?tmp|var)?$/
/**
 * Matches file names with dates, IDs or hashes. The next file will have another name, so the whole folder must be
 * copied.
 */
const generatedName = /^\d|\d\D*\d\D*\d/
const minNameLength = 3
/** A folder with more entries than this that hold the workload's data gains one with each write. */
const maxNamedEntries = 3

const childOf = (folder: string, path: string): string =>
  posix.join(folder, posix.relative(folder, path).split('/')[0]!)
const stemOf = (name: string): string => name.toLowerCase().replace(/(?<=.)\..*/, '')

/** Returns a function that finds the innermost of these folders around a path. */
function innermostOf(folders: Iterable<string>): (path: string) => string | undefined {
  const sorted = [...folders].toSorted((left, right) => right.length - left.length)
  return (path) => sorted.find((folder) => isWithinPath(folder, path))
}

/** The names in a URL by which a page may refer to a file. */
export function namesIn(path: string): ReadonlySet<string> {
  const names = unescape(path)
    .split(/[/?&=]/)
    .map(stemOf)
  return new Set(names.filter(({ length }) => length >= minNameLength))
}

function isLost({ before, after }: Comparison, path: string): boolean {
  const [original, copy] = [before.files.get(path)!, after.files.get(path)]
  return original.bytes !== copy?.bytes || original.digest !== copy.digest
}

/**
 * The widest folders around the lost files that contain none of `others`, such as the image's code.
 * @param lost the lost files within the folder
 */
function findUnits(folder: string, lost: readonly string[], others: readonly string[]): readonly string[] {
  if (lost.includes(folder)) return [folder]
  const children = Map.groupBy(lost, (path) => childOf(folder, path))
  const isOpenEnded = children.keys().every((child) => generatedName.test(posix.basename(child)))
  const inner = others.filter((path) => isWithinPath(folder, path))
  if (!sharedFolder.test(folder) && (inner.length === 0 || isOpenEnded)) return [folder]
  return [...children].flatMap(([child, paths]) => findUnits(child, paths, inner))
}

function isWritten({ before, sent }: Comparison, path: string): boolean {
  return sent !== undefined && holdsSentData(before, path, sent)
}

/**
 * Replaces the units with the workload's data by their folder if the next drill will have others, as with the uploads
 * that an app leaves in /tmp. No topology could name those.
 */
function mergeChangingUnits(units: readonly string[], written: readonly string[]): readonly string[] {
  const all = new Set(units)
  function unitOf(path: string): string {
    return all.has(path) ? path : unitOf(posix.dirname(path))
  }
  const byParent = Map.groupBy(new Set(written.map(unitOf)), (unit) => posix.dirname(unit))
  byParent.delete('/')
  for (const [parent, entries] of byParent) {
    const generated = entries.filter((entry) => generatedName.test(posix.basename(entry)))
    const changing = entries.length > maxNamedEntries ? entries : generated
    for (const entry of changing) all.delete(entry)
    if (changing.length > 0) all.add(parent)
  }
  return [...all]
}

function hasArrived({ before, after }: Comparison, path: string): boolean {
  const { modifiedMs } = before.files.get(path)!
  // An archive may keep only whole seconds.
  const timesMs = [modifiedMs, modifiedMs - (modifiedMs % 1000)]
  return modifiedMs >= before.createdMs && timesMs.includes(after.files.get(path)!.modifiedMs)
}

function describeNewFiles({ before, after, undisturbed, isRestored }: Comparison, folder: string): Folder['newFiles'] {
  if (undisturbed === undefined) return undefined
  const { fromMs, toMs } = undisturbed
  const timesIn = ({ files }: Listing): readonly number[] =>
    [...files].flatMap(([path, { modifiedMs }]) =>
      isWithinPath(folder, path) && modifiedMs > fromMs && modifiedMs < toMs ? modifiedMs - fromMs : [],
    )
  const restored = { ...before, files: new Map([...before.files].filter(([path]) => after.files.has(path))) }
  // If the backup has all listed files, the newest one that it has is unknown.
  if (isRestored?.(folder) && timesIn(restored).length === timesIn(before).length) return undefined
  const receivedMs = Math.max(0, ...timesIn(isRestored?.(folder) ? restored : after))
  return { count: timesIn(before).length, listedMs: before.listedMs - fromMs, receivedMs, faultMs: toMs - fromMs }
}

/** @param paths the files that belong to `folder` */
function describeFolder(comparison: Comparison, folder: string, paths: readonly string[]): Folder {
  const { before, after, copiedWithinMs, redact } = comparison
  const fileAt = (path: string) => before.files.get(path)!
  const ageMs = (path: string): number => before.listedMs - fileAt(path).modifiedMs
  const mount = innermostOf(['/', ...before.mounts])(folder)!
  // The successor may have any file that is older than those in its listing.
  const compared = paths.filter((path) => fileAt(path).modifiedMs > (after.cutoffsMs.get(mount) ?? -Infinity))
  const { lost = [], kept = [] } = Object.groupBy(compared, (path) => (isLost(comparison, path) ? 'lost' : 'kept'))
  const { missing = [], different = [] } = Object.groupBy(lost, (path) =>
    after.files.has(path) ? 'different' : 'missing',
  )
  const files: FileCounts = {
    total: compared.length,
    isPartial: before.cutoffsMs.has(mount) || after.cutoffsMs.has(mount),
    missing: missing.length,
    different: different.length,
    overdue: missing.filter((path) => ageMs(path) > copiedWithinMs).length,
    arrived: kept.filter((path) => hasArrived(comparison, path)).length,
    written: lost.filter((path) => isWritten(comparison, path)).length,
    oldestLostMs: Math.round(Math.max(0, ...lost.map(ageMs))),
  }
  const names = missing.flatMap((path) => (posix.relative(folder, path) || posix.basename(path)).split('/'))
  const children = Map.groupBy(missing, (path) => childOf(folder, path))
  const [largest] = [...children.keys()].toSorted(
    (left, right) => children.get(right)!.length - children.get(left)!.length,
  )
  const [oldest] = different.toSorted((left, right) => ageMs(right) - ageMs(left))
  return {
    path: folder,
    files,
    newFiles: describeNewFiles(comparison, folder),
    examples: { missing: largest && redact(largest), different: oldest && redact(oldest) },
    missingNames: new Set(names.map(stemOf)),
  }
}

/**
 * Finds one of these folders that is outside the volumes, and has the same name as the volume at `path`. If that volume
 * is empty, it is probably mounted at the wrong path.
 */
export function findNamesake(path: string, folders: readonly string[], volumes: readonly string[]): string | undefined {
  const isOutside = (folder: string): boolean =>
    !systemPath.test(folder) &&
    volumes.every((volume) => !isWithinPath(volume, folder) && !isWithinPath(folder, volume))
  return folders.find((folder) => posix.basename(folder) === posix.basename(path) && isOutside(folder))
}

/**
 * Describes each of the `declared` paths, and the other folders with files that the successor lacks. A file
 * belongs to the innermost of them.
 */
export function compareFolders(comparison: Comparison, declared: readonly string[]): readonly Folder[] {
  const { files, imagePaths } = comparison.before
  const findDeclared = innermostOf(declared)
  const loose = [...files.keys()].filter((path) => findDeclared(path) === undefined && !systemPath.test(path))
  const lost = loose.filter((path) => isLost(comparison, path))
  const written = lost.filter((path) => isWritten(comparison, path))
  const units = mergeChangingUnits(findUnits('/', lost, [...imagePaths, ...declared]), written)
  const folders = [...declared, ...units].toSorted()
  const byFolder = Map.groupBy(files.keys(), innermostOf(folders))
  return folders.map((folder) => describeFolder(comparison, folder, byFolder.get(folder) ?? []))
}
