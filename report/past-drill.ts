// A past drill from its files: printed again, its report written again, its figures measured again.
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { journal as journalShape, type Environment, type Journal } from '#protocol/journal.ts'
import { operation, type Operation } from '#protocol/operation.ts'
import { sample } from '#protocol/sample.ts'
import { timelineEvent } from '#protocol/timeline.ts'
import { firstIssue } from '#runtime/first-issue.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { journalText } from '#measure/record/drill-folder.ts'
import { checkManifest, type Integrity } from '#measure/record/drill-manifest.ts'
import { versionHere } from '#measure/record/environment.ts'
import { inOrderOfTime } from '#measure/history.ts'
import { figuresOf } from '#measure/data-sets.ts'
import { measure } from '#measure/measure.ts'
import { recordFrom, type Lines } from '#measure/record/record-files.ts'
import { differences } from './differences.ts'
import { notAsDrawn } from './not-as-drawn.ts'
import { readLines } from './read-lines.ts'
import { renderScreen } from './screen.ts'
import { writeReport } from './write-report.ts'

const operationsOf = (folder: string): AsyncGenerator<Operation> => readLines(join(folder, 'ops.ndjson'), operation)

async function readSeen(folder: string): Promise<Omit<Lines, 'operations'>> {
  const [events, samples] = await Promise.all([
    Array.fromAsync(readLines(join(folder, 'timeline.ndjson'), timelineEvent)),
    Array.fromAsync(readLines(join(folder, 'samples.ndjson'), sample)),
  ])
  return { events: inOrderOfTime(events), samples }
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
      `${unfinished} has no journal.json: that drill was killed before its end, or still runs; what it saw is in its ops.ndjson and timeline.ndjson`,
    )
  throw new EnvironmentError(
    `expected a drill with a journal.json at ${candidates.join(' or ')}, found none: list ${drillsFolder}/ for its name`,
  )
}

/** What is read and written; anything else in the folder is a person's own. */
const ofDrill = /^(.+\.(json|ndjson)|report\.(html|md)|junit\.xml|exports)$/

/**
 * A folder may come from somebody else: a link in it leads to any file of whoever reads it, and a device has no end.
 * @throws EnvironmentError for what no drill leaves
 */
async function refuseOddFiles(folder: string): Promise<void> {
  const entries = (await readdir(folder, { withFileTypes: true })).filter(({ name }) => ofDrill.test(name))
  const exported = entries.find((each) => each.name === 'exports' && each.isDirectory())
  const inside = exported === undefined ? [] : await readdir(join(folder, 'exports'), { withFileTypes: true })
  const odd = [...entries, ...inside].find((each) => each !== exported && !each.isFile())
  if (odd === undefined) return
  const what = odd.isSymbolicLink() ? 'a link' : odd.isDirectory() ? 'a folder' : 'a pipe or a device'
  throw new EnvironmentError(
    `${join(odd.parentPath, odd.name)}: expected files as a drill leaves them, saw ${what}; remove it, or copy what it leads to in its place`,
  )
}

/** @throws EnvironmentError if the folder has no journal that this version understands, or what no drill leaves */
export async function readJournal(folder: string): Promise<Journal> {
  await refuseOddFiles(folder)
  const file = join(folder, 'journal.json')
  const text = await readFile(file, 'utf8')
  try {
    const parsed = journalShape.safeParse(JSON.parse(text))
    if (parsed.success) return parsed.data
    throw new Error(firstIssue(parsed.error))
  } catch (error) {
    throw new EnvironmentError(`expected a journal of this version in ${file}: ${(error as Error).message}`, {
      cause: error,
    })
  }
}

export interface PastDrill {
  readonly journal: Journal
  readonly folder: string
  readonly screen: string
  readonly integrity: Integrity
}

/** @throws EnvironmentError if there is no such drill, or its files can't be read */
export async function reportDrill(drillsFolder: string, drill: string | undefined): Promise<PastDrill> {
  const folder = await findDrill(drillsFolder, drill)
  const journal = await readJournal(folder)
  const integrity = await checkManifest(folder)
  await writeReport(folder, { journal, integrity, ...(await readSeen(folder)), operations: operationsOf(folder) })
  return { journal, folder, integrity, screen: renderScreen(journal, folder, integrity.changed) }
}

export interface Recomputed {
  readonly folder: string
  readonly journal: Journal
  readonly integrity: Integrity
  /** One sentence for each figure that comes out otherwise than journal.json says; first that another version wrote it, if so. */
  readonly different: readonly string[]
  /** One sentence for each area whose operations are not those that the seed draws. */
  readonly undrawn: readonly string[]
}

/**
 * Measures a drill again, from its raw files alone.
 * @throws EnvironmentError if there is no such drill, it was recorded without raw files, or they can't be read
 */
export async function recomputeDrill(drillsFolder: string, drill: string | undefined): Promise<Recomputed> {
  return recomputeFolder(await findDrill(drillsFolder, drill))
}

/** Each further data set has a folder of its own, from which it is measured again as well. */
async function recomputeDataSets(folder: string, names: readonly string[]): Promise<ReadonlyMap<string, Recomputed>> {
  const missing = names.filter((name) => !existsSync(join(folder, name, 'journal.json')))
  if (missing.length > 0)
    throw new EnvironmentError(
      `${basename(folder)}: expected the folders of its data sets, saw no ${missing.join(', no ')}; copy the drill's folder whole`,
    )
  const again = new Map<string, Recomputed>()
  for (const name of names) again.set(name, await recomputeFolder(join(folder, name)))
  return again
}

async function recomputeFolder(folder: string): Promise<Recomputed> {
  const missing = ['record.json', 'final-reads.json'].filter((name) => !existsSync(join(folder, name)))
  if (missing.length > 0)
    throw new EnvironmentError(
      `${basename(folder)} has no ${missing.join(' and no ')} (removed, or recorded by an older version), so it can't be measured again: run the drill again`,
    )
  await refuseOddFiles(folder)
  const integrity = await checkManifest(folder)
  const lines = { ...(await readSeen(folder)), operations: await Array.fromAsync(operationsOf(folder)) }
  const texts = await Promise.all(
    ['record.json', 'final-reads.json', 'journal.json'].map((name) => readFile(join(folder, name), 'utf8')),
  )
  const [recordJson = '', finalReadsJson = '', journalJson = ''] = texts
  const recorded = readRecord(folder, recordJson, finalReadsJson, lines)
  const others = await recomputeDataSets(folder, Object.keys(recorded.dataSets))
  const dataSets = Object.fromEntries([...others].map(([name, { journal }]) => [name, figuresOf(journal)]))
  const record = { ...recorded, dataSets }
  const journal = measure(record)
  const asThen = journalJson.includes('"objects": [') ? journal : withoutObjects(journal)
  const again = journalText(saysSites(journalJson) ? asThen : withoutSites(asThen))
  const different =
    again === journalJson
      ? []
      : [...otherVersion(record.environment?.firedrill, await versionHere()), ...differences(journalJson, again)]
  const ofAll = (told: (each: Recomputed) => readonly string[], own: readonly string[]): readonly string[] => [
    ...own,
    ...[...others].flatMap(([name, each]) => told(each).map((text) => `${name}: ${text}`)),
  ]
  return {
    folder,
    journal,
    integrity: { ...integrity, changed: ofAll((each) => each.integrity.changed, integrity.changed) },
    different: ofAll((each) => each.different, different),
    undrawn: ofAll((each) => each.undrawn, notAsDrawn(record)),
  }
}

/** Older versions did not: theirs were the usual ones. A text that is none is told elsewhere. */
function saysSites(journalJson: string): boolean {
  return !journalJson.startsWith('{') || /"topology": \{[^}]*"regions"/.test(journalJson)
}

function withoutSites(journal: Journal): Journal {
  const { regions: _regions, areas: _areas, witness: _witness, ...topology } = journal.topology
  return { ...journal, topology } as Journal
}

/** As versions from before attachments wrote it. A drill that has some is no such one. */
function withoutObjects(journal: Journal): Journal {
  if (journal.topology.attachments) return journal
  const without = ({ objects: _objects, ...others }: { objects: unknown }): object => others
  const incidents = journal.incidents.map((each) => Object.assign({}, each, { rpo: without(each.rpo) }))
  return { ...journal, incidents, lost: without(journal.lost) } as Journal
}

type Version = Environment['firedrill']

/** Figures that come out otherwise need not have been changed by a person: versions measure differently. */
function otherVersion(recorded: Version | undefined, here: Version): readonly string[] {
  if (recorded === undefined || (recorded.version === here.version && recorded.commit === here.commit)) return []
  const name = ({ version, commit }: Version): string => (commit === null ? version : `${version} (${commit})`)
  return [`recorded by firedrill ${name(recorded)}, measured again by ${name(here)}: versions may measure differently`]
}

function readRecord(
  folder: string,
  recordJson: string,
  finalReadsJson: string,
  lines: Lines,
): ReturnType<typeof recordFrom> {
  try {
    return recordFrom(recordJson, finalReadsJson, lines)
  } catch (error) {
    throw new EnvironmentError(`${folder}: ${(error as Error).message}: take another drill`, { cause: error })
  }
}
