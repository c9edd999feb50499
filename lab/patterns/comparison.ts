// patterns.json: what one `compare patterns` has measured. It has no prices.
import { existsSync } from 'node:fs'
import { readdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { timeName } from '#measure/record/drill-folder.ts'
import { patternNames } from '#protocol/patterns/patterns.ts'
import { firstIssue } from '#runtime/first-issue.ts'
import { makeFolder } from '#runtime/make-folder.ts'
import { messageOf } from '#runtime/message-of.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { finishedRun } from '../bench/state.ts'
import { costPerMonth, regionUse } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'

/** Its times are those of the data set whose home is lost; `lost` is of all data sets. */
const patternRun = finishedRun.extend({
  /** The time that the lost acked writes span, in the worst data set. */
  rpoMs: z.number().nullable(),
  /** The longest outage beside that of the loss, such as while the region returns; 0: none. */
  otherOutageMs: z.number().nullable(),
  /** How much longer than that one of them may have been. */
  otherOutageResolutionMs: z.number(),
  /** Requests without success in the whole drill, of data sets that are at home in other regions. */
  failedElsewhere: z.number().nullable(),
  /** The highest fraction of the load's duration that one process waited for a CPU, 0 to 1. */
  cpuWaitRatio: z.number().nullable(),
})
export type PatternRun = z.infer<typeof patternRun>

const patternMeasured = z.object({
  pattern: z.enum(patternNames),
  /** Operations per second. */
  rate: z.number(),
  use: z.union([z.object({ regions: z.array(regionUse) }), z.object({ unknown: z.string() })]),
  runs: z.array(patternRun),
})
export type PatternMeasured = z.infer<typeof patternMeasured>

const comparison = z.object({
  schemaVersion: z.literal(1),
  startedAt: z.iso.datetime(),
  wallMs: z.number(),
  patterns: z.array(patternMeasured),
})
export type Comparison = z.infer<typeof comparison>

/** Per month, in the sheet's currency; null where the use is unknown. `standbys` are all regions but home. */
export function costOf(
  { use }: Pick<PatternMeasured, 'use'>,
  sheet: PriceSheet,
): { readonly world: number; readonly standbys: number } | null {
  if ('unknown' in use) return null
  const standbys = use.regions.filter(({ isHome }) => !isHome)
  return { world: costPerMonth(use.regions, sheet), standbys: costPerMonth(standbys, sheet) }
}

/** It has no journal, so whoever looks for drills passes it by. */
export function comparisonsFolder(drillsFolder: string): string {
  return join(drillsFolder, 'patterns')
}

const fileName = 'patterns.json'

/** Replaces the file at one instant. @returns its folder */
export async function writeComparison(drillsFolder: string, measured: Comparison): Promise<string> {
  const folder = join(comparisonsFolder(drillsFolder), timeName(new Date(measured.startedAt)))
  const file = join(folder, fileName)
  makeFolder(folder)
  await writeFile(`${file}.new`, `${JSON.stringify(measured, null, 1)}\n`)
  await rename(`${file}.new`, file)
  return folder
}

/**
 * The oldest first.
 * @throws EnvironmentError for one that can't be read: it may hold the drill that missed an objective
 */
export async function allComparisons(drillsFolder: string): Promise<readonly Comparison[]> {
  const folder = comparisonsFolder(drillsFolder)
  const names = existsSync(folder) ? (await readdir(folder)).toSorted() : []
  const found: Comparison[] = []
  for (const file of names.map((name) => join(folder, name, fileName)).filter((each) => existsSync(each)))
    try {
      found.push(comparison.parse(JSON.parse(await readFile(file, 'utf8'))))
    } catch (error) {
      const seen = error instanceof z.ZodError ? firstIssue(error) : messageOf(error)
      throw new EnvironmentError(
        `${file}: expected a comparison of patterns, saw: ${seen}; remove its folder to forget it`,
        { cause: error },
      )
    }
  return found
}
