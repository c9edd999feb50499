// Adds soak.json and soak.yaml to a drill's folder. Like reports, they can be regenerated, so the manifest omits them.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { integrityWarnings } from '#report/stored/find-drills.ts'
import { readJournal } from '#report/stored/past-drill.ts'
import { EnvironmentError } from '#util/errors.ts'
import { parseJson } from '#util/parse-json.ts'
import type { GeneratedRunbook } from '../fuzz/plan.ts'
import { measureSoak, type SoakResult } from './soak.ts'

export const defaultSlo = 0.999

const soakFile = 'soak.json'
const storedSlo = z.object({ slo: z.number().gt(0).lt(1) })

export function soakText(soak: SoakResult): string {
  return `${JSON.stringify(soak, null, 2)}\n`
}

/** Computes the results of a finished soak, and writes them and the runbook to its folder. */
export async function saveSoak(
  folder: string,
  generated: Pick<GeneratedRunbook, 'file' | 'text'>,
  slo: number,
): Promise<SoakResult> {
  const journal = await readJournal(folder)
  const soak = measureSoak(journal, slo)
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
  const journal = await readJournal(folder)
  const stored = await readStored(join(folder, soakFile))
  const changed = [...(await integrityWarnings(folder))]
  if (stored !== null && stored.text !== soakText(measureSoak(journal, stored.slo)))
    changed.push(`${soakFile} does not match the journal: one of them was modified`)
  return { soak: measureSoak(journal, slo ?? stored?.slo ?? defaultSlo), changed }
}

async function readStored(file: string): Promise<{ readonly text: string; readonly slo: number } | null> {
  if (!existsSync(file)) return null
  const text = await readFile(file, 'utf8')
  const { data } = storedSlo.safeParse(parseJson(text))
  if (data) return { text, slo: data.slo }
  throw new EnvironmentError(`${file} is not JSON with a valid "slo" field. Remove it and try again`)
}
