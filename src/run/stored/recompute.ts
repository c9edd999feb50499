// Measures a stored drill again, and compares the result with its journal.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { CaseResult, Environment, Journal } from '#schema/journal/journal.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { parseJson } from '#util/parse-json.ts'
import { NewerRelease, upgrade } from '#util/stored-file.ts'
import { journalText } from '#evidence/drill-folder.ts'
import { caseFolder, checkManifest, type IntegrityResult } from '#evidence/drill-manifest.ts'
import { firedrillVersion } from '#evidence/environment.ts'
import { journalOfCases } from '#judge/journal/cases.ts'
import { computeJournal } from '#judge/journal/journal.ts'
import { diagnoseWithProducts } from '#explain/products/products.ts'
import { noLines, parseRecord } from '#evidence/record-files.ts'
import { judgeExtensionsOf, registeredFeatures } from '#extensions/registry.ts'
import { withExplanations } from '#judge/journal/results.ts'
import { type DrillRecord, splitByDataSet } from '#judge/measure/record.ts'
import { diffJournalResults, diffMainResults } from '#report/stored/differences.ts'
import {
  DrillTooOld,
  findDrill,
  isIntact,
  readJournal,
  readLineFiles,
  readStoredJournal,
  requireRegularFiles,
} from '#report/stored/past-drill.ts'
import { findSeedMismatches } from './seed-mismatches.ts'

export interface RecomputedDrill {
  readonly folder: string
  readonly journal: Journal
  /** Whether an earlier release wrote journal.json. Only its main results are then compared. */
  readonly isMigrated: boolean
  readonly integrity: IntegrityResult
  /** One message for each value that differs from journal.json, preceded by a note if the firedrill version differs. */
  readonly different: readonly string[]
  /** One message for each client area whose operations do not match the seed. */
  readonly seedMismatches: readonly string[]
}

/**
 * Recomputes a drill's journal from its raw files and compares it with the stored one.
 * @throws EnvironmentError if there is no such drill, it was recorded without raw files, or they can't be read
 */
export async function recomputeDrill(drillsFolder: string, drill: string | undefined): Promise<RecomputedDrill> {
  const folder = await findDrill(drillsFolder, drill)
  await requireRegularFiles(folder)
  const integrity = await checkManifest(folder)
  const file = join(folder, 'journal.json')
  const { content: stored, isMigrated } = upgrade('journal', parseJson(await readFile(file, 'utf8')), file)
  const migrated = isMigrated ? await readJournal(folder) : undefined
  const { journal, seedMismatches } = await (existsSync(join(folder, 'cases')) ? measureCases : measureRecord)(folder)
  // Messages may be reworded between versions. The manifest still detects any edit to the stored text.
  const mismatches = migrated ? diffMainResults(migrated, journal) : diffJournalResults(stored, journalText(journal))
  const different =
    mismatches.length === 0
      ? []
      : [...otherVersion(journal.environment?.firedrill, await firedrillVersion()), ...mismatches]
  return { folder, journal, isMigrated, integrity, different, seedMismatches }
}

type Measured = Pick<RecomputedDrill, 'journal' | 'seedMismatches'>

/** The stored journal supplies only the list of cases, their providers, and the reasons why some did not run. */
async function measureCases(folder: string): Promise<Measured> {
  const { drill, cases = [] } = await readJournal(folder)
  const seedMismatches: string[] = []
  const results = await Array.fromAsync(cases, async (stored): Promise<CaseResult> => {
    const { name, journal: storedJournal } = stored
    if (storedJournal === undefined && !existsSync(join(caseFolder(folder, name), 'record.json'))) return stored
    const { journal, seedMismatches: own } = await measureRecord(caseFolder(folder, name))
    seedMismatches.push(...own.map((text) => `${name}: ${text}`))
    return { ...stored, status: journal.verdict, journal }
  })
  return { journal: journalOfCases(drill, results, registeredFeatures()), seedMismatches }
}

export async function measureRecord(folder: string): Promise<Measured> {
  const missing = ['record.json', 'final-reads.json'].filter((name) => !existsSync(join(folder, name)))
  if (missing.length > 0)
    throw new EnvironmentError(
      `${basename(folder)} has no ${missing.join(' and no ')}, so it cannot be recomputed. Run the drill again`,
    )
  const record = await readRecord(folder)
  const judged = computeJournal(record, judgeExtensionsOf(record.runbook.topology), diagnoseWithProducts)
  const journal = withExplanations(judged, record, registeredFeatures())
  const dataSets = splitByDataSet(record)
  const seedMismatches = dataSets.flatMap((dataSetRecord) =>
    findSeedMismatches(dataSetRecord).map((text) =>
      dataSets.length === 1 ? text : `${dataSetRecord.dataSet}: ${text}`,
    ),
  )
  return { journal, seedMismatches }
}

type Version = Environment['firedrill']

/** Notes a version mismatch, which can explain differences even if no file was modified. */
function otherVersion(recorded: Version | undefined, here: Version): readonly string[] {
  if (recorded === undefined || (recorded.version === here.version && recorded.commit === here.commit)) return []
  const name = ({ version, commit }: Version): string => (commit === null ? version : `${version} (${commit})`)
  return [`recorded by firedrill ${name(recorded)}, recomputed by ${name(here)}: versions may measure differently`]
}

export async function readRecord(folder: string): Promise<DrillRecord> {
  const recordJson = await readFile(join(folder, 'record.json'), 'utf8')
  const finalReadsJson = await readFile(join(folder, 'final-reads.json'), 'utf8')
  let record: DrillRecord
  // The record's version also applies to the lines, so it is read first.
  try {
    record = parseRecord(recordJson, finalReadsJson, noLines)
  } catch (cause) {
    if (cause instanceof NewerRelease) throw new NewerRelease(`${folder}: ${cause.message}`)
    if ((await isIntact(folder)) && (await readStoredJournal(folder)).isMigrated) throw new DrillTooOld(folder)
    throw new EnvironmentError(`${folder}: ${messageOf(cause)}. Restore the file or choose another drill`, { cause })
  }
  return { ...record, ...(await readLineFiles(folder)) }
}
