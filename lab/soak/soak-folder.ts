// What a soak adds to its drill's folder. The manifest pins neither file: both can be made again, as reports can.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { dataSetName, firstDataSet } from '#protocol/data-set.ts'
import type { Journal } from '#protocol/journal.ts'
import { changedIn } from '#report/find-drills.ts'
import { readJournal } from '#report/past-drill.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { DrawnSoak } from './draw.ts'
import { type Soak, soakOf } from './soak.ts'

/** The availability that is promised, where nobody says another. */
export const usualSlo = 0.999

const soakFile = 'soak.json'
const storedSlo = z.object({ slo: z.number().gt(0).lt(1) })

export function soakText(soak: Soak): string {
  return `${JSON.stringify(soak, null, 2)}\n`
}

/** Each further data set has its journal in a folder of its name. */
async function readJournals(folder: string): Promise<{ journal: Journal; others: Record<string, Journal> }> {
  const journal = await readJournal(folder)
  const others: Record<string, Journal> = {}
  for (const name of Object.keys(journal.dataSets ?? {}).filter((each) => each !== firstDataSet)) {
    if (!dataSetName.safeParse(name).success || !existsSync(join(folder, name, 'journal.json')))
      throw new EnvironmentError(`${folder}: expected the folder of data set ${name}, saw none; copy the folder whole`)
    others[name] = await readJournal(join(folder, name))
  }
  return { journal, others }
}

/** Computes the figures from the files of a drill that has ended, and puts them and the runbook beside these. */
export async function keepSoak(folder: string, drawn: Pick<DrawnSoak, 'file' | 'text'>, slo: number): Promise<Soak> {
  const { journal, others } = await readJournals(folder)
  const soak = soakOf(journal, others, slo)
  await writeFile(join(folder, drawn.file), drawn.text)
  await writeFile(join(folder, soakFile), soakText(soak))
  return soak
}

export interface RecomputedSoak {
  readonly soak: Soak
  /** A sentence for each file that is not as the soak wrote it. */
  readonly changed: readonly string[]
}

/**
 * Of any drill: one without a soak.json has nothing to be compared with. Writes nothing.
 * @param slo absent: the one that the soak had
 * @throws EnvironmentError if the files can't be read
 */
export async function recomputeSoak(folder: string, slo?: number): Promise<RecomputedSoak> {
  const { journal, others } = await readJournals(folder)
  const stored = await readStored(join(folder, soakFile))
  const folders = [folder, ...Object.keys(others).map((name) => join(folder, name))]
  const changed = (await Promise.all(folders.map(changedIn))).flat()
  if (stored !== null && stored.text !== soakText(soakOf(journal, others, stored.slo)))
    changed.push(`${soakFile} is not what the journal gives: one was changed, or another version wrote it`)
  return { soak: soakOf(journal, others, slo ?? stored?.slo ?? usualSlo), changed }
}

async function readStored(file: string): Promise<{ readonly text: string; readonly slo: number } | null> {
  if (!existsSync(file)) return null
  const text = await readFile(file, 'utf8')
  try {
    return { text, slo: storedSlo.parse(JSON.parse(text)).slo }
  } catch (error) {
    throw new EnvironmentError(`${file}: expected JSON with the soak's "slo", saw something else; remove it`, {
      cause: error,
    })
  }
}
