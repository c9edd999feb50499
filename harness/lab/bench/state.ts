// A benchmark's state file. It is written after each run so that an interrupted benchmark can resume. When complete, it
// holds the result: each run's metrics and drill folder, and the distributions.
import { existsSync } from 'node:fs'
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { z } from 'zod'
import { verdicts } from '#protocol/journal.ts'

const ms = z.number().nullable()
const count = z.number().nullable()
export const finishedRun = z.object({
  runbook: z.string(),
  /** The drill's folder; null if the drill could not begin or left none. */
  folder: z.string().nullable(),
  verdict: z.enum(verdicts),
  /** Why the run did not pass; empty if it passed. */
  why: z.string(),
  firstWriteMs: ms,
  restoredMs: ms,
  longestGapMs: ms,
  failbackGapMs: ms,
  failbackFailed: count,
  lost: count,
  splitBrain: count,
  failedRequests: count,
  tookMs: ms,
  /** Maximum measurement error of `firstWriteMs` and `restoredMs` respectively, in either direction. */
  firstWriteResolutionMs: ms.default(null),
  resolutionMs: ms.default(null),
  /** The reason for each unknown metric, by field name. */
  unknown: z.record(z.string(), z.string()).default({}),
  /** Time from t0 to the end of the load if service was never restored; otherwise null. */
  stillOutMs: ms.default(null),
})
export type FinishedRun = z.infer<typeof finishedRun>

/** A benchmark resumes only if these parameters are unchanged. */
const benchParameters = z.object({
  runs: z.number(),
  runbooks: z.array(z.string()),
  images: z.array(z.string()),
  topology: z.string(),
})
export type BenchParameters = z.infer<typeof benchParameters>

const benchState = z.object({ asked: benchParameters, complete: z.boolean(), runs: z.array(finishedRun) })

/** Returns the runs of an interrupted benchmark with the same parameters. Any other state file is renamed to `<file>.previous`. */
export async function resumeState(file: string, parameters: BenchParameters): Promise<readonly FinishedRun[]> {
  if (!existsSync(file)) return []
  const parsed = benchState.safeParse(JSON.parse(await readFile(file, 'utf8')))
  const same = parsed.success && JSON.stringify(parsed.data.asked) === JSON.stringify(parameters)
  if (same && !parsed.data.complete) return parsed.data.runs
  await rename(file, `${file}.previous`)
  return []
}

/** Replaces the file atomically. */
export async function writeState(
  file: string,
  state: z.infer<typeof benchState> & { readonly metrics: unknown },
): Promise<void> {
  await mkdir(dirname(file), { recursive: true })
  await writeFile(`${file}.new`, `${JSON.stringify(state, null, 1)}\n`)
  await rename(`${file}.new`, file)
}
