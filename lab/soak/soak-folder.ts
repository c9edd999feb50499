// Adds soak.json and soak.yaml to a drill's folder. Like reports, they can be regenerated, so the manifest omits them.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import type { Journal } from '#protocol/journal.ts'
import { integrityWarnings } from '#harness/report/find-drills.ts'
import { dataSetFolder, readJournal } from '#harness/report/past-drill.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import type { GeneratedSoak } from './generate.ts'
import { type SoakResult, evaluateSoak } from './soak.ts'
import { parseJson } from '#runtime/parse-json.ts'

export const defaultSlo = 0.999

const soakFile = 'soak.json'
const storedSlo = z.object({ slo: z.number().gt(0).lt(1) })

export function soakText(soak: SoakResult): string {
  return `${JSON.stringify(soak, null, 2)}\n`
}

/** Each additional data set has its journal in a subfolder named after it. */
async function readJournals(folder: string): Promise<{ journal: Journal; others: Record<string, Journal> }> {
  const journal = await readJournal(folder)
  const others: Record<string, Journal> = {}
  for (const name of Object.keys(journal.dataSets ?? {}).slice(1))
    others[name] = await readJournal(dataSetFolder(folder, name))
  return { journal, others }
}

/** Computes the results of a finished soak, and writes them and the runbook to its folder. */
export async function saveSoak(
  folder: string,
  generated: Pick<GeneratedSoak, 'file' | 'text'>,
  slo: number,
): Promise<SoakResult> {
  const { journal, others } = await readJournals(folder)
  const soak = evaluateSoak(journal, others, slo)
  await writeFile(join(folder, generated.file), generated.text)
  await writeFile(join(folder, soakFile), soakText(soak))
  return soak
}

export interface RecomputedSoak {
  readonly soak: SoakResult
  /** One message per file that has changed since the soak. */
  readonly changed: readonly string[]
}

/**
 * Computes soak results for any drill, and compares them with soak.json if it exists. Writes nothing.
 * @param slo defaults to the SLO stored in soak.json
 * @throws EnvironmentError if the files can't be read
 */
export async function recomputeSoak(folder: string, slo?: number): Promise<RecomputedSoak> {
  const { journal, others } = await readJournals(folder)
  const stored = await readStored(join(folder, soakFile))
  const folders = [folder, ...Object.keys(others).map((name) => join(folder, name))]
  const changed = (await Promise.all(folders.map(integrityWarnings))).flat()
  if (stored !== null && stored.text !== soakText(evaluateSoak(journal, others, stored.slo)))
    changed.push(`${soakFile} does not match the journal: one of them was modified`)
  return { soak: evaluateSoak(journal, others, slo ?? stored?.slo ?? defaultSlo), changed }
}

async function readStored(file: string): Promise<{ readonly text: string; readonly slo: number } | null> {
  if (!existsSync(file)) return null
  const text = await readFile(file, 'utf8')
  const { data } = storedSlo.safeParse(parseJson(text))
  if (data) return { text, slo: data.slo }
  throw new EnvironmentError(`${file} is not JSON with a valid "slo" field. Remove it and try again`)
}
