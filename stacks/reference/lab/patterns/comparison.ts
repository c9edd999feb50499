// Reads and writes patterns.json, the measurements of one `compare patterns` run. Prices are applied when it is displayed.
import { existsSync } from 'node:fs'
import { readdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { formatFileTimestamp } from '#harness/measure/record/drill-folder.ts'
import { firstIssue } from '#runtime/first-issue.ts'
import { makeFolder } from '#runtime/make-folder.ts'
import { messageOf } from '#runtime/message-of.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { finishedRun } from '#harness/lab/bench/state.ts'
import { costPerMonth, regionUsage } from '../cost/cost.ts'
import type { PriceSheet } from '../cost/price-sheet.ts'
import { comparedNames } from './compared.ts'

/** Recovery times refer to the data set whose home region was lost. `lost` is the total over all data sets. */
const patternRun = finishedRun.extend({
  /** Time span of the lost acknowledged writes, in the worst data set. */
  rpoMs: z.number().nullable(),
  /** The longest outage other than the region loss, such as one while the region rejoins; 0 if none. */
  otherOutageMs: z.number().nullable(),
  /** Measurement error: the true value may exceed `otherOutageMs` by this much. */
  otherOutageResolutionMs: z.number(),
  /** Unsuccessful requests during the drill in data sets whose home region was not lost. */
  failedElsewhere: z.number().nullable(),
  /** The highest fraction of the load's duration that one process waited for a CPU, 0 to 1. */
  cpuWaitRatio: z.number().nullable(),
})
export type PatternRun = z.infer<typeof patternRun>

const patternMeasurement = z.object({
  pattern: z.enum(comparedNames),
  /** Operations per second. */
  rate: z.number(),
  use: z.union([z.object({ regions: z.array(regionUsage) }), z.object({ unknown: z.string() })]),
  runs: z.array(patternRun),
})
export type PatternMeasurement = z.infer<typeof patternMeasurement>

const comparison = z.object({
  schemaVersion: z.literal(1),
  startedAt: z.iso.datetime(),
  wallMs: z.number(),
  patterns: z.array(patternMeasurement),
})
export type Comparison = z.infer<typeof comparison>

/** Returns the monthly cost of all regions (`world`) and of all but the home region (`standbys`); null if usage is unknown. */
export function costOf(
  { use }: Pick<PatternMeasurement, 'use'>,
  sheet: PriceSheet,
): { readonly world: number; readonly standbys: number } | null {
  if ('unknown' in use) return null
  const standbys = use.regions.filter(({ isHome }) => !isHome)
  return { world: costPerMonth(use.regions, sheet), standbys: costPerMonth(standbys, sheet) }
}

/** This folder has no journal, so commands that list drills skip it. */
export function comparisonsFolder(drillsFolder: string): string {
  return join(drillsFolder, 'patterns')
}

const fileName = 'patterns.json'

/** Replaces patterns.json atomically. @returns the folder that contains it */
export async function writeComparison(drillsFolder: string, measured: Comparison): Promise<string> {
  const folder = join(comparisonsFolder(drillsFolder), formatFileTimestamp(new Date(measured.startedAt)))
  const file = join(folder, fileName)
  makeFolder(folder)
  await writeFile(`${file}.new`, `${JSON.stringify(measured, null, 1)}\n`)
  await rename(`${file}.new`, file)
  return folder
}

/**
 * Reads all stored comparisons, oldest first.
 * @throws EnvironmentError if one is unreadable, because skipping it could hide a drill that missed an objective
 */
export async function allComparisons(drillsFolder: string): Promise<readonly Comparison[]> {
  const folder = comparisonsFolder(drillsFolder)
  const names = existsSync(folder) ? (await readdir(folder)).toSorted() : []
  const found: Comparison[] = []
  for (const file of names.map((name) => join(folder, name, fileName)).filter((each) => existsSync(each)))
    try {
      found.push(comparison.parse(JSON.parse(await readFile(file, 'utf8'))))
    } catch (error) {
      const problem = error instanceof z.ZodError ? firstIssue(error) : messageOf(error)
      throw new EnvironmentError(
        `${file} is not a valid pattern comparison: ${problem}. Remove its folder to discard it`,
        { cause: error },
      )
    }
  return found
}
