// Computes a drill's metrics from its files, independently of the product, and compares them with its journal.
// `node test/checker/check-record.ts DRILL_FOLDER`: exit code 0 if they are equal, 1 if they differ.
import { readJsonLines, readDrill, readJsonFile } from './files.ts'
import { computeCheckerMetrics, type CheckerMetrics } from './metrics.ts'
import { differences, journalFile } from './journal-metrics.ts'
import { journalVerdictsSchema, sampleLine, unsupportedVerdicts } from './verdicts.ts'

/** @throws Error if a file of the folder is missing or invalid, or if the record has no load */
export async function checkFolder(
  folder: string,
): Promise<{ metrics: CheckerMetrics; differences: readonly string[] }> {
  const files = await readDrill(folder)
  const metrics = computeCheckerMetrics(files)
  const different = differences(metrics, await readJsonFile(folder, 'journal.json', journalFile))
  const unsupported = unsupportedVerdicts(
    files,
    await readJsonLines(folder, 'samples.ndjson', sampleLine),
    await readJsonFile(folder, 'journal.json', journalVerdictsSchema),
  )
  return { metrics, differences: [...different, ...unsupported] }
}

async function main(folder: string | undefined): Promise<number> {
  if (folder === undefined) {
    process.stderr.write('No drill folder was given. Example: node test/checker/check-record.ts drills/latest\n')
    return 3
  }
  const checked = await checkFolder(folder).catch((error: unknown) => {
    process.stderr.write(`${folder} can't be checked: ${(error as Error).message}\n`)
    return null
  })
  if (checked === null) return 3
  for (const [name, value] of Object.entries(checked.metrics.values))
    process.stdout.write(`${name}: ${value ?? 'unknown'}\n`)
  for (const [name, value] of Object.entries(checked.metrics.atLeast))
    process.stdout.write(`at least ${name}: ${value}\n`)
  for (const line of checked.differences) process.stdout.write(`DIFFERENT ${line}\n`)
  process.stdout.write(checked.differences.length === 0 ? 'equal\n' : `${checked.differences.length} differences\n`)
  return checked.differences.length === 0 ? 0 : 1
}

if (import.meta.main) process.exitCode = await main(process.argv[2])
