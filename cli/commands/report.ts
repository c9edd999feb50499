import { join } from 'node:path'
import type { Command } from 'commander'
import { renderMarkdown } from '#harness/report/markdown.ts'
import { recomputeDrill, reportDrill } from '#harness/report/past-drill.ts'
import { exitCodes } from '#protocol/journal.ts'
import { UserError } from '#runtime/user-error.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { outOption, type OutOptions } from '../out-option.ts'
import { print, printNotice } from '../shared.ts'

interface ReportOptions extends OutOptions {
  readonly verbose?: true
  readonly json?: true
  readonly markdown?: true
  readonly recompute?: true
}

export function registerReport(program: Command): void {
  program
    .command('report')
    .description("show a drill's results and regenerate its HTML report")
    .argument('[drill]', 'drill folder or name (default: the latest)')
    .option('-v, --verbose', 'print all results instead of the summary')
    .addOption(outOption())
    .option('--json', 'print the journal as JSON; with --recompute, the recomputed journal')
    .option('--markdown', 'print the results as Markdown')
    .option('--recompute', 'recompute the results from the raw files and compare them with journal.json')
    .addHelpText(
      'after',
      '\nExit codes: 0 success, 1 a file was modified or a recomputed result differs, 3 usage or environment error.',
    )
    .action(report)
}

async function report(drill: string | undefined, options: ReportOptions): Promise<void> {
  const drillsFolder = options.out
  if (options.recompute === true) return recompute(drillsFolder, drill, options)
  const { journal, folder, screen, summary, integrity } = await explainDamagedFiles(() =>
    reportDrill(drillsFolder, drill),
  )
  if (options.json === true) print(JSON.stringify(journal, null, 2))
  else if (options.markdown === true) print(renderMarkdown(journal, integrity.changed))
  else print(options.verbose === true ? screen : summary)
  // The summary already includes the path.
  if (options.json ?? options.markdown ?? options.verbose ?? false)
    printNotice(`report: ${join(folder, 'report.html')}`)
  reportProblems(integrity.changed)
}

async function recompute(drillsFolder: string, drill: string | undefined, options: ReportOptions): Promise<void> {
  const { folder, journal, integrity, different, seedMismatches } = await explainDamagedFiles(() =>
    recomputeDrill(drillsFolder, drill),
  )
  if (options.json === true) print(JSON.stringify(journal, null, 2))
  else if (options.markdown === true) print(renderMarkdown(journal, integrity.changed))
  reportProblems(integrity.changed)
  reportProblems(seedMismatches)
  reportProblems(different)
  if (different.length === 0)
    printNotice(`recomputed the journal from the raw files in ${folder}: the results are the same`)
}

function reportProblems(problems: readonly string[]): void {
  for (const problem of problems) printNotice(problem)
  if (problems.length > 0) process.exitCode = exitCodes.fail
}

async function explainDamagedFiles<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work()
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException
    // System errors such as a full disk do not indicate a damaged drill, except for a missing or misplaced file.
    const isSystemError = syscall !== undefined && code !== 'ENOENT' && code !== 'EISDIR'
    if (error instanceof UserError || isSystemError) throw error
    throw new EnvironmentError(
      `the drill's files are missing or damaged (${(error as Error).message}); choose another drill`,
      { cause: error },
    )
  }
}
