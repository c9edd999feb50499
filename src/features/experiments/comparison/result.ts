// experiment.json, the result of an experiment. It is rewritten after each run, and is the only input of every report.
import { existsSync, globSync, statSync } from 'node:fs'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { sideEffectFacts } from '#features/second-region/report.ts'
import { findingsOf, formatResult, problemsOf } from '#report/content/rules.ts'
import { describeBusyMachine } from '#report/format/format.ts'
import { impactsOf } from '#report/content/impacts.ts'
import { steeringCaveats } from '#report/content/steering.ts'
import { symptom } from '#schema/journal/client-library.ts'
import { type CaseResult, type Journal, verdicts, listedCases } from '#schema/journal/journal.ts'
import { appSpeed, describeLoweredRate } from '#schema/runbook/calibration.ts'
import { withVersion } from '#schema/migrations/index.ts'
import { entryName } from '#schema/names.ts'
import { impacts } from '#schema/journal/rules.ts'
import { firstIssue, UserError } from '#util/errors.ts'
import { makeFolder } from '#util/files.ts'
import { parseJson } from '#util/parse-json.ts'
import { upgrade } from '#util/stored-file.ts'
import { formatBytes } from '#schema/values.ts'
import { metricName, scatter, table } from './definition.ts'
import { measurement, notApplicable, type WritePath } from './measurement.ts'
import { metrics } from './metrics.ts'
import { maxRuns } from './statistics.ts'

const caseOutcome = z.object({
  name: z.string(),
  status: z.string(),
  /** Only for a case that failed. */
  impacts: z.array(z.enum(impacts)).optional(),
  /** From the case's journal, which has this key only with the feature `app-failover`. */
  advice: z.array(z.object({ library: z.string().nullable(), symptom })).default([]),
})
export type CaseOutcome = z.infer<typeof caseOutcome>

const run = z.object({
  /** `error`: the drill did not run. */
  verdict: z.enum([...verdicts, 'error']),
  /** The drill's folder, beside this file. */
  drill: entryName.optional(),
  seed: z.number().optional(),
  /** The run's duration, including the start of the world. */
  durationMs: z.number(),
  /** The commit, the machine and the Docker version. */
  environment: z.string().optional(),
  /** A hash of the stack's files, variables and images. */
  inputs: z.string().optional(),
  /** The app's measured latency and capacity, from which the rate of the load was derived. */
  speed: appSpeed.optional(),
  /** Messages by subject: the reasons for a verdict other than `pass`, and the findings. */
  problems: z.record(z.string(), z.string()),
  /** Omits the metrics that do not apply. */
  metrics: z.record(z.string(), measurement),
  cases: z.array(caseOutcome).optional(),
})
export type Run = z.infer<typeof run>

/** The runs of one runbook on one variant. */
const series = z.object({
  variant: z.string(),
  runbook: z.string(),
  /**
   * A hash of the steps, the load and the steady-state hypothesis. It must be equal on both sides of a regression gate.
   */
  procedure: z.string().optional(),
  /** A hash of the settings that a run's `inputs` do not cover. */
  configuration: z.string().optional(),
  /** With `target=each`, the name that the series for all targets of one variant share. */
  targetGroup: z.string().optional(),
  /** If `vary` has expanded one variant into several series, the name of that original variant. */
  sweep: z.string().optional(),
  notes: z.array(z.string()),
  facts: z.record(z.string(), z.string()).optional(),
  planned: z.int().min(1).max(maxRuns),
  runs: z.array(run).max(maxRuns),
})
export type Series = z.infer<typeof series>

const gate = z.object({
  metric: metricName,
  margin: z.object({ kind: z.enum(['relative', 'absolute']), value: z.number() }),
})
export type Gate = z.infer<typeof gate>

const result = z
  .object({
    title: z.string(),
    startedAt: z.string(),
    tables: z.array(table).min(1),
    scatter: scatter.optional(),
    notes: z.array(z.string()),
    /** The regression gate, which compares the second series (the candidate) with the first (the baseline). */
    gate: gate.optional(),
    series: z.array(series).min(1),
  })
  .refine((stored) => stored.gate === undefined || stored.series.length === 2, 'a gate needs two series')
export type Result = z.infer<typeof result>

function describeEnvironment({ environment }: Journal): string | undefined {
  if (environment === null) return undefined
  const { firedrill, machine, docker } = environment
  const hardware = `${machine.cpus} cores (${machine.cpuModel}), ${formatBytes(machine.memoryBytes)}`
  return `firedrill ${firedrill.commit ?? firedrill.version}; ${hardware}; Docker ${docker?.version ?? 'unknown'}`
}

function outcomeOf({ name, status, journal }: CaseResult): CaseOutcome {
  const found = journal?.verdict === 'fail' ? impactsOf(journal) : undefined
  return caseOutcome.parse({ ...journal, name, status, impacts: found })
}

export function runOf(journal: Journal, writePath?: WritePath): Run {
  const { verdict, drill, seed, durationMs } = journal
  const problems: Run['problems'] = {}
  for (const result of problemsOf(journal))
    problems[`${result.id} ${result.status}`] = `${result.id}: ${formatResult(result)}`
  for (const { id, reason } of findingsOf(journal)) problems[id] = reason
  for (const { label, text } of sideEffectFacts(journal.regions)) problems[label] = text
  for (const caveat of steeringCaveats(journal.topology)) problems[caveat] = caveat
  const busy = describeBusyMachine(journal)
  if (busy !== null) problems['machine'] = busy
  const lowered = describeLoweredRate(journal)
  if (lowered !== null) problems['rate'] = `The load was ${lowered}.`
  const speed = journal.calibration && appSpeed.parse(journal.calibration)
  const values = Object.entries(metrics).map(([name, { measure }]) => [name, measure(journal, writePath)] as const)
  const applicable = Object.fromEntries(values.filter(([, value]) => value !== notApplicable))
  const environment = describeEnvironment(journal)
  const cases = listedCases(journal)?.map(outcomeOf)
  return { verdict, drill, seed, speed, durationMs, environment, problems, metrics: applicable, cases }
}

const fileName = 'experiment.json'

export function isStoredResult(path: string): boolean {
  return path.endsWith('.json') || existsSync(join(path, fileName))
}

/** @param path the file or its folder. @throws UserError */
export async function readResult(path: string): Promise<Result> {
  const file = path.endsWith('.json') ? path : join(path, fileName)
  const isFile = statSync(file, { throwIfNoEntry: false })?.isFile() === true
  const json = isFile ? parseJson(await readFile(file, 'utf8')) : null
  const { data, error } = result.safeParse(upgrade('experiment', json, file).content)
  if (data) return data
  throw new UserError(
    `${file} is not the result of an experiment (${isFile ? firstIssue(error) : 'no such file'}); give the folder that the experiment printed`,
  )
}

/** Replaces the file atomically, so that a killed process leaves the previous version. */
export async function writeResult(folder: string, stored: Result): Promise<void> {
  makeFolder(folder)
  const file = join(folder, fileName)
  await writeFile(`${file}.new`, `${JSON.stringify(withVersion('experiment', stored))}\n`, { flush: true })
  await rename(`${file}.new`, file)
}

/** The folder of the latest experiment with this ID. */
export function findResult(parent: string, id: string): string | undefined {
  const latest = globSync(`*-${id}/${fileName}`, { cwd: parent }).toSorted().at(-1)
  return latest && join(parent, latest, '..')
}
