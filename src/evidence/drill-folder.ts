// Writes a drill's result folder. NDJSON files are appended to during the drill, and the other files are written at the end.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createWriteStream, existsSync } from 'node:fs'
import { mkdir, readdir, rename, rm, statfs, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { finished } from 'node:stream/promises'
import type { DrillLines } from '#schema/record/drill-lines.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { slugOf } from '#schema/names.ts'
import { formatMegabytes } from '#schema/values.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { targetName } from '#schema/topology/service.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { checksumFile } from './drill-manifest.ts'
import { finalReadsText, recordText } from './record-files.ts'

export interface DrillFolder {
  readonly path: string
  readonly files: DrillLines
  /** Aborted with the error when a write fails, for example because the disk is full. */
  readonly broken: AbortSignal
  /** Resolves when all lines so far can be read from the files. @throws Error if any line could not be written */
  flush(): Promise<void>
  /**
   * Flushes and closes the files.
   * @returns the names of files that another process modified during the drill
   * @throws Error if any line could not be written
   */
  close(): Promise<readonly string[]>
}

/**
 * Returns a name such as `2026-11-23T14-03-59Z-region-loss`. It is always a valid prefix for ledger IDs
 * (src/schema/names.ts), even with a numeric suffix.
 */
export function drillName(runbookName: string, now: Date): string {
  return `${formatFileTimestamp(now)}-${slugOf(runbookName)}`
}

const drillFolderName = /^[\d-]+T[\d-]+Z-/

/** The paths of the drills whose runbook may have this name, or of all drills. The latest is the first. */
export async function listDrillFolders(drillsFolder: string, runbookName?: string): Promise<readonly string[]> {
  const names = existsSync(drillsFolder) ? await readdir(drillsFolder) : []
  const own = names.filter((name) =>
    runbookName === undefined ? drillFolderName.test(name) : name.includes(`Z-${slugOf(runbookName)}`),
  )
  return own
    .toSorted()
    .toReversed()
    .map((name) => join(drillsFolder, name))
}

/** Formats a sortable timestamp that is valid in file names, such as `2026-12-25T22-20-54Z`. */
export function formatFileTimestamp(now: Date): string {
  return now
    .toISOString()
    .replace(/\.\d+Z$/, 'Z')
    .replaceAll(':', '-')
}

/** An append-only NDJSON file with a running checksum. */
class LineFile {
  readonly #name: string
  readonly #path: string
  readonly #hash = createHash('sha256')
  readonly #stream

  constructor(folder: string, name: string, onError: (error: Error) => void) {
    this.#name = name
    this.#path = join(folder, name)
    this.#stream = createWriteStream(this.#path)
    this.#stream.on('error', onError)
  }

  /** @throws Error if the file cannot be created */
  async opened(): Promise<void> {
    if (this.#stream.pending) await once(this.#stream, 'open')
  }

  write(lines: readonly unknown[]): void {
    const text = textOf(lines)
    this.#hash.update(text)
    this.#stream.write(text)
  }

  flush(): Promise<unknown> {
    return new Promise((resolve) => this.#stream.write('', resolve))
  }

  /** @returns the file's name if its contents do not match the checksum; otherwise an empty array */
  async end(): Promise<readonly string[]> {
    this.#stream.end()
    await finished(this.#stream)
    const found = await checksumFile(this.#path).catch(() => null)
    return found?.sha256 === this.#hash.digest('hex') ? [] : [this.#name]
  }
}

function textOf(lines: readonly unknown[]): string {
  return lines.map((line) => `${JSON.stringify(line)}\n`).join('')
}

/**
 * Creates `<drillsFolder>/<name>/`, or `<name>-2` and so on if another drill began in the same second, and points `latest` at it.
 * @param neededBytes estimated size of the results
 * @returns its path
 * @throws EnvironmentError if the folder is not writable or has too little free space
 */
export async function reserveDrillFolder(drillsFolder: string, name: string, neededBytes: number): Promise<string> {
  try {
    await createResultsFolder(drillsFolder)
    const { bavail, bsize } = await statfs(drillsFolder)
    if (bavail * bsize < neededBytes)
      throw new Error(`${formatMegabytes(bavail * bsize)} are free, and ${formatMegabytes(neededBytes)} are needed`)
    const drill = await createUniqueFolder(drillsFolder, name)
    await linkLatest(drillsFolder, drill)
    return join(drillsFolder, drill)
  } catch (error) {
    throw cannotRecord(drillsFolder, error)
  }
}

function cannotRecord(folder: string, cause: unknown): EnvironmentError {
  return new EnvironmentError(
    `cannot record the drill in ${folder}: ${messageOf(cause)}. Free disk space or make the folder writable (check with df -h and ls -ld), then try again`,
    { cause },
  )
}

/** Reserves a folder and opens its files. @throws EnvironmentError */
export async function createDrillFolder(drillsFolder: string, name: string, neededBytes = 0): Promise<DrillFolder> {
  const path = await reserveDrillFolder(drillsFolder, name, neededBytes)
  return openDrillFolder(path).catch((error: unknown) => Promise.reject(cannotRecord(drillsFolder, error)))
}

/** Keeps the results out of Git, because they quote logs. A folder that also has other files gets no `.gitignore`. */
export async function createResultsFolder(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true })
  const hasOnlyResults = (await readdir(folder)).every(
    (name) => ['latest', 'experiments'].includes(name) || drillFolderName.test(name),
  )
  if (hasOnlyResults) await writeFile(join(folder, '.gitignore'), '*\n')
}

/** Replaces the link atomically, because another drill may be updating it too. */
export async function linkLatest(drillsFolder: string, drill: string): Promise<void> {
  const link = join(drillsFolder, 'latest')
  await symlink(drill, `${link}.${drill}`)
  await rename(`${link}.${drill}`, link)
}

/** Removes the folder of a drill that has no result. `latest` then leads to the one before, if there is any. */
export async function discardDrillFolder(drillsFolder: string, path: string): Promise<void> {
  await rm(path, { recursive: true, force: true })
  const link = join(drillsFolder, 'latest')
  if (existsSync(link)) return
  const previous = (await readdir(drillsFolder))
    .filter((name) => drillFolderName.test(name))
    .toSorted()
    .at(-1)
  await (previous === undefined ? rm(link, { force: true }) : linkLatest(drillsFolder, previous))
}

async function createUniqueFolder(drillsFolder: string, name: string): Promise<string> {
  for (let count = 1; ; count += 1) {
    const drill = count === 1 ? name : `${name}-${count}`
    try {
      await mkdir(join(drillsFolder, drill))
      return drill
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
}

/**
 * Opens the NDJSON files of a drill in `path`.
 * @throws Error if a file cannot be created
 */
export async function openDrillFolder(path: string): Promise<DrillFolder> {
  await mkdir(path, { recursive: true })
  const breaking = new AbortController()
  const open = (name: string): LineFile =>
    new LineFile(path, name, (error) =>
      breaking.abort(new EnvironmentError(`the drill can't be recorded: ${error.message}`)),
    )
  const [timeline, operations, samples] = [open('timeline.ndjson'), open('ops.ndjson'), open('samples.ndjson')]
  await Promise.all([timeline.opened(), operations.opened(), samples.opened()])
  return {
    path,
    broken: breaking.signal,
    files: {
      timeline: (event) => timeline.write([event]),
      sample: (sample) => samples.write([sample]),
      operations: (batch) => operations.write(batch),
    },
    async flush() {
      await Promise.all([timeline.flush(), operations.flush(), samples.flush()])
      breaking.signal.throwIfAborted()
    },
    close: async () => {
      if (breaking.signal.aborted) throw breaking.signal.reason
      return (await Promise.all([timeline.end(), operations.end(), samples.end()])).flat()
    },
  }
}

export function journalText(journal: Journal): string {
  return `${JSON.stringify(journal, null, 2)}\n`
}

/** Rewrites, from memory, the NDJSON files that another process modified during the drill. */
export async function restoreLineFiles(folder: string, changed: readonly string[], record: DrillRecord): Promise<void> {
  const lines: Readonly<Record<string, readonly unknown[]>> = {
    'timeline.ndjson': record.events,
    'ops.ndjson': record.operations,
    'samples.ndjson': record.samples,
  }
  for (const name of changed) {
    // Remove the path first, in case it was replaced by a symbolic link.
    await rm(join(folder, name), { recursive: true, force: true })
    await writeLines(join(folder, name), lines[name] ?? [])
  }
}

export async function writeLines(file: string, lines: readonly unknown[]): Promise<void> {
  await writeFile(file, batchesOf(lines))
}

/** Batching is needed because a long drill's file can exceed the maximum string length. */
function* batchesOf(lines: readonly unknown[]): Generator<string> {
  const size = 10_000
  for (let from = 0; from < lines.length; from += size) yield textOf(lines.slice(from, from + size))
}

/** Writes journal.json and those of its inputs that were not streamed to disk during the drill. */
export async function writeRecord(folder: string, record: DrillRecord, journal: Journal): Promise<void> {
  await writeFile(join(folder, 'record.json'), recordText(record))
  await writeFile(join(folder, 'final-reads.json'), finalReadsText(record))
  await writeLines(join(folder, 'logs.ndjson'), record.logs)
  for (const dataSetRecord of [record, ...(record.otherDataSets ?? [])])
    for (const exported of dataSetRecord.exports) {
      const name = dataSetRecord === record ? exported.name : `${exported.name}-${dataSetRecord.dataSet}`
      await mkdir(join(folder, 'exports'), { recursive: true })
      await writeFile(join(folder, 'exports', `${name}.json`), `${JSON.stringify(exported, null, 2)}\n`)
    }
  await writeFile(join(folder, 'journal.json'), journalText(journal))
}

/** Saves the topology and the image list. If Docker fails, its error is saved in place of the list. */
export async function writeWorldFiles(folder: string, world: RunningWorld): Promise<void> {
  await writeFile(join(folder, 'topology.json'), `${JSON.stringify(world.topology, null, 2)}\n`)
  const facts = await world.containers().catch((error: unknown) => messageOf(error))
  const images =
    typeof facts === 'string'
      ? { unread: facts }
      : Object.fromEntries(facts.map((container) => [targetName(container), container.image]))
  await writeFile(join(folder, 'images.json'), `${JSON.stringify(images, null, 2)}\n`)
}
