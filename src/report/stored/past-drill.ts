// Loads a stored drill to print its results or regenerate its reports.
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { z } from 'zod'
import { logLine } from '#schema/journal/diagnosis.ts'
import { evidence } from '#schema/record/evidence.ts'
import { journalSchema } from '#extensions/registry.ts'
import { type Journal, listedCases } from '#schema/journal/journal.ts'
import { operation, type Operation } from '#schema/load/operation.ts'
import { sample } from '#schema/record/sample.ts'
import { timelineEvent } from '#schema/record/timeline.ts'
import { EnvironmentError, firstIssue, messageOf } from '#util/errors.ts'
import { displayPath } from '#util/files.ts'
import { parseJson } from '#util/parse-json.ts'
import { upgrade } from '#util/stored-file.ts'
import { journalText } from '#evidence/drill-folder.ts'
import { caseFolder, checkManifest, copyRecord, type IntegrityResult, writeManifest } from '#evidence/drill-manifest.ts'
import { sortByTime } from '#schema/nanoseconds.ts'
import type { RecordLines } from '#evidence/record-files.ts'
import { importJsx } from '../html/bundle.ts'
import { type CaseReport, reportInput } from '../report-input.ts'
import type { SummaryOptions } from '../terminal/summary-options.ts'
import { writeReport } from '../write-report.ts'
import { readAllLines, readLines } from './read-lines.ts'
import { overviewOf } from '../overview.ts'

export const operationsOf = (folder: string): AsyncGenerator<Operation> =>
  readLines(join(folder, 'ops.ndjson'), operation)

export async function readObservations(folder: string): Promise<Omit<RecordLines, 'operations'>> {
  const [events, samples, logs] = await Promise.all([
    readAllLines(join(folder, 'timeline.ndjson'), timelineEvent),
    readAllLines(join(folder, 'samples.ndjson'), sample),
    readAllLines(join(folder, 'logs.ndjson'), logLine),
  ])
  return { events: sortByTime(events), samples, logs }
}

export async function readLineFiles(folder: string): Promise<RecordLines> {
  return { ...(await readObservations(folder)), operations: await readAllLines(join(folder, 'ops.ndjson'), operation) }
}

/**
 * @param drill a folder, a name below `drillsFolder`, or undefined for the latest
 * @throws EnvironmentError if there is no such drill
 */
export async function findDrill(drillsFolder: string, drill: string | undefined): Promise<string> {
  const candidates = drill === undefined ? [join(drillsFolder, 'latest')] : [join(drillsFolder, drill), drill]
  const found = candidates.find((candidate) => existsSync(join(candidate, 'journal.json')))
  if (found !== undefined) return realpath(found)
  const unfinished = candidates.find((candidate) => existsSync(join(candidate, 'ops.ndjson')))
  if (unfinished !== undefined)
    throw new EnvironmentError(
      `${unfinished} has no journal.json because the drill was killed or is still running. See its ops.ndjson and timeline.ndjson for partial results. To complete a watch, use its option --finish`,
    )
  throw new EnvironmentError(
    `no drill with a journal.json was found at ${candidates.join(' or ')}. List ${drillsFolder}/ to see the available drills`,
  )
}

/** Files that firedrill reads or writes. Other files in the folder are ignored. */
const drillFilePattern = /^(.+\.(json|ndjson|html)|report\.md|junit\.xml|exports|cases)$/i

/**
 * The folder may be untrusted: a symbolic link could expose or overwrite any file, and reading a device may never end.
 * @throws EnvironmentError if a drill file is not a regular file
 */
export async function requireRegularFiles(folder: string): Promise<void> {
  const entries = (await readdir(folder, { withFileTypes: true })).filter(({ name }) => drillFilePattern.test(name))
  const subfolders = entries.filter((entry) => ['exports', 'cases'].includes(entry.name) && entry.isDirectory())
  const inside = await Promise.all(subfolders.map(({ name }) => readdir(join(folder, name), { withFileTypes: true })))
  const cases = inside.flat().filter((entry) => basename(entry.parentPath) === 'cases' && entry.isDirectory())
  for (const { name } of cases) await requireRegularFiles(caseFolder(folder, name))
  const odd = [...entries, ...inside.flat()].find(
    (entry) => ![...subfolders, ...cases].includes(entry) && !entry.isFile(),
  )
  if (odd === undefined) return
  const fileType = odd.isSymbolicLink() ? 'a link' : odd.isDirectory() ? 'a folder' : 'a pipe or a device'
  throw new EnvironmentError(
    `${join(odd.parentPath, odd.name)} is ${fileType}, not a regular file. Remove it or replace it with a regular file`,
  )
}

/** The drill is from before the oldest release whose files can be migrated. */
export class DrillTooOld extends EnvironmentError {
  readonly folder: string
  constructor(folder: string) {
    super(
      `${displayPath(folder)} comes from a release of firedrill that is too old for this one to read. Only its own reports can be shown; to see them, run report without --json or --recompute`,
    )
    this.folder = folder
  }
}

/** Whether the manifest proves that no file was edited or truncated, so that an invalid one has another cause. */
export async function isIntact(folder: string): Promise<boolean> {
  return (await checkManifest(folder)).changed.length === 0
}

export interface StoredJournal {
  readonly journal: Journal
  /** Whether an earlier release wrote it in another shape. */
  readonly isMigrated: boolean
}

/** @throws NewerRelease, DrillTooOld, or EnvironmentError if the journal is invalid or a file is not a regular one */
export async function readStoredJournal(folder: string): Promise<StoredJournal> {
  await requireRegularFiles(folder)
  const file = join(folder, 'journal.json')
  const text = await readFile(file, 'utf8')
  const invalid = (problem: string) =>
    new EnvironmentError(
      `${file} is not a valid journal: ${problem}. It is damaged; restore it or choose another drill`,
    )
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch (error) {
    throw invalid(messageOf(error))
  }
  const { content, isMigrated } = upgrade('journal', json, file)
  const parsed = journalSchema().safeParse(content)
  if (parsed.success) return { journal: parsed.data, isMigrated }
  // The first releases wrote no manifest.
  const isTooOld = isMigrated && (!existsSync(join(folder, 'manifest.json')) || (await isIntact(folder)))
  throw isTooOld ? new DrillTooOld(folder) : invalid(firstIssue(parsed.error))
}

export const readJournal = async (folder: string): Promise<Journal> => (await readStoredJournal(folder)).journal

/**
 * Reads a drill's observations, and record.json if possible. A missing or damaged record.json is not an error here: the
 * manifest check reports it, and the timeline only loses some detail.
 */
async function readRecorded(folder: string) {
  const file = join(folder, 'record.json')
  const { content: record } = upgrade('record', parseJson(await readFile(file, 'utf8').catch(() => '')), file)
  return { ...(await readObservations(folder)), ...z.object({ evidence }).safeParse(record).data }
}

/** Reads one case at a time, because a drill can have hundreds. */
async function readCases(folder: string, whole: Journal, integrity: IntegrityResult) {
  const { caseReport } = await importJsx(() => import('../html/timeline-data.ts'))
  const journals = (listedCases(whole) ?? []).flatMap(({ journal }) => journal ?? [])
  const reports: CaseReport[] = []
  for (const journal of journals) {
    const source = caseFolder(folder, journal.case!)
    const raw = { journal, integrity, operations: operationsOf(source), ...(await readRecorded(source)) }
    reports.push(caseReport(await reportInput(raw), journals.length))
  }
  return reports
}

/** Reads a drill whose reports have just been written, so it does not regenerate them. */
export async function readFinishedDrill(drillsFolder: string, drill: string): Promise<PastDrill> {
  const folder = await findDrill(drillsFolder, drill)
  return { journal: await readJournal(folder), folder, integrity: await checkManifest(folder) }
}

/** Regenerates the reports. For a drill with cases, the report describes the worst case and embeds all cases. */
async function rewriteReports(folder: string, journal: Journal, options: SummaryOptions): Promise<IntegrityResult> {
  const integrity = await checkManifest(folder)
  const source = journal.cases === undefined ? folder : caseFolder(folder, journal.case!)
  const cases = await readCases(folder, journal, integrity)
  const data = { journal, integrity, cases, ...(await readRecorded(source)) }
  await writeReport(folder, data, () => operationsOf(source), options)
  return integrity
}

/** Writes the combined journal, manifest and reports of a drill whose cases have already been saved. */
export async function saveCombinedResults(folder: string, journal: Journal): Promise<void> {
  if (listedCases(journal) === undefined && !journal.isAtRest)
    await copyRecord(caseFolder(folder, journal.case!), folder)
  await writeFile(join(folder, 'journal.json'), journalText(journal))
  await writeManifest(folder)
  await rewriteReports(folder, journal, {})
}

export interface PastDrill {
  readonly journal: Journal
  readonly folder: string
  readonly integrity: IntegrityResult
}

export interface ReportedDrill extends PastDrill {
  /** Set if the reports were not regenerated. */
  readonly keepsReports?: true
}

/**
 * Regenerates a drill's reports, unless an earlier release has written them. Those are a part of the user's evidence,
 * and could not be written again.
 * @throws EnvironmentError if there is no such drill, or its files can't be read
 */
export async function reportDrill(
  drillsFolder: string,
  drill: string | undefined,
  options: SummaryOptions = {},
): Promise<ReportedDrill> {
  const folder = await findDrill(drillsFolder, drill)
  const { journal, isMigrated } = await readStoredJournal(folder)
  if (isMigrated && existsSync(join(folder, 'report.html')))
    return { journal, folder, integrity: await checkManifest(folder), keepsReports: true }
  for (const result of journal.cases ?? [])
    if (result.journal !== undefined && overviewOf(journal) === undefined)
      await rewriteReports(caseFolder(folder, result.name), result.journal, options)
  return { journal, folder, integrity: await rewriteReports(folder, journal, options) }
}
