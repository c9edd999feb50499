// Loads a stored drill to print its results or regenerate its reports.
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { logLine } from '#schema/diagnosis.ts'
import { type Journal, journal as journalShape } from '#schema/journal.ts'
import { operation, type Operation } from '#schema/operation.ts'
import { sample } from '#schema/sample.ts'
import { timelineEvent } from '#schema/timeline.ts'
import { EnvironmentError, firstIssue } from '#util/errors.ts'
import { checkManifest, type IntegrityResult } from '#harness/record/drill-manifest.ts'
import { sortByTime } from '#schema/nanoseconds.ts'
import type { RecordLines } from '#harness/record/record-files.ts'
import { readLines } from './read-lines.ts'
import type { SummaryOptions } from './summary-options.ts'
import { writeReport } from './write-report.ts'

export const operationsOf = (folder: string): AsyncGenerator<Operation> =>
  readLines(join(folder, 'ops.ndjson'), operation)

export async function readObservations(folder: string): Promise<Omit<RecordLines, 'operations'>> {
  const [events, samples, logs] = await Promise.all([
    Array.fromAsync(readLines(join(folder, 'timeline.ndjson'), timelineEvent)),
    Array.fromAsync(readLines(join(folder, 'samples.ndjson'), sample)),
    Array.fromAsync(readLines(join(folder, 'logs.ndjson'), logLine)),
  ])
  return { events: sortByTime(events), samples, logs }
}

/**
 * @param drill a folder, a name below `drillsFolder`, or undefined for the latest
 * @throws EnvironmentError if there is no such drill
 */
export async function findDrill(drillsFolder: string, drill: string | undefined): Promise<string> {
  const candidates = drill === undefined ? [join(drillsFolder, 'latest')] : [join(drillsFolder, drill), drill]
  const found = candidates.find((each) => existsSync(join(each, 'journal.json')))
  if (found !== undefined) return realpath(found)
  const unfinished = candidates.find((each) => existsSync(join(each, 'ops.ndjson')))
  if (unfinished !== undefined)
    throw new EnvironmentError(
      `${unfinished} has no journal.json because the drill was killed or is still running. See its ops.ndjson and timeline.ndjson for partial results. To complete a watch, use its option --finish`,
    )
  throw new EnvironmentError(
    `no drill with a journal.json was found at ${candidates.join(' or ')}. List ${drillsFolder}/ to see the available drills`,
  )
}

/** Files that firedrill reads or writes. Other files in the folder are ignored. */
const drillFilePattern = /^(.+\.(json|ndjson|html)|report\.md|junit\.xml|exports)$/i

/**
 * The folder may be untrusted: a symbolic link could expose or overwrite any file, and reading a device may never end.
 * @throws EnvironmentError if a drill file is not a regular file
 */
export async function requireRegularFiles(folder: string): Promise<void> {
  const entries = (await readdir(folder, { withFileTypes: true })).filter(({ name }) => drillFilePattern.test(name))
  const exported = entries.find((each) => each.name === 'exports' && each.isDirectory())
  const inside = exported === undefined ? [] : await readdir(join(folder, 'exports'), { withFileTypes: true })
  const odd = [...entries, ...inside].find((each) => each !== exported && !each.isFile())
  if (odd === undefined) return
  const fileType = odd.isSymbolicLink() ? 'a link' : odd.isDirectory() ? 'a folder' : 'a pipe or a device'
  throw new EnvironmentError(
    `${join(odd.parentPath, odd.name)} is ${fileType}, not a regular file. Remove it or replace it with a regular file`,
  )
}

/** @throws EnvironmentError if the journal is invalid or a drill file is not a regular file */
export async function readJournal(folder: string): Promise<Journal> {
  await requireRegularFiles(folder)
  const file = join(folder, 'journal.json')
  const text = await readFile(file, 'utf8')
  try {
    const parsed = journalShape.safeParse(JSON.parse(text))
    if (parsed.success) return parsed.data
    throw new Error(firstIssue(parsed.error))
  } catch (error) {
    throw new EnvironmentError(`${file} is not a valid journal: ${(error as Error).message}`, {
      cause: error,
    })
  }
}

export interface PastDrill {
  readonly journal: Journal
  readonly folder: string
  readonly integrity: IntegrityResult
}

/** @throws EnvironmentError if there is no such drill, or its files can't be read */
export async function reportDrill(
  drillsFolder: string,
  drill: string | undefined,
  options: SummaryOptions = {},
): Promise<PastDrill> {
  const folder = await findDrill(drillsFolder, drill)
  const journal = await readJournal(folder)
  const integrity = await checkManifest(folder)
  await writeReport(
    folder,
    { journal, integrity, ...(await readObservations(folder)) },
    () => operationsOf(folder),
    options,
  )
  return { journal, folder, integrity }
}
