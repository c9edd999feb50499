import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { historyRows, readHistory } from '#report/stored/history.ts'
import { DrillTooOld, reportDrill } from '#report/stored/past-drill.ts'
import { exitCodes } from '#schema/journal/journal.ts'
import { EnvironmentError, messageOf, UserError } from '#util/errors.ts'
import { recomputeDrill } from '#run/stored/recompute.ts'
import { displayPath } from '#util/files.ts'
import type { SummaryOptions } from '#report/terminal/summary-options.ts'
import { setExtensibleAction } from '../extend-command.ts'
import { outOption, type OutOptions } from '../options/out-option.ts'
import { print, printNotice, quoteLogsOption } from '../shared.ts'
import { indentedColumns } from '../output/fault-screen.ts'
import { openInBrowser } from '../output/open-file.ts'
import { printDrill } from '../output/print-drill.ts'

export interface ReportOptions extends OutOptions, SummaryOptions {
  readonly verbose?: true
  readonly open?: true
  readonly json?: true
  readonly recompute?: true
  readonly list?: true
}

export function registerReport(program: Command): void {
  const command = program
    .command('report')
    .description('show the results of past drills')
    .argument('[results...]', 'a drill, whose HTML report is also regenerated (default: the latest drill)')
    .option('-v, --verbose', 'print all results instead of the summary')
    .addOption(new Option('--open', "open the drill's HTML report in a browser").conflicts('recompute'))
    .addOption(
      new Option('--list', 'list the past drills, with their verdict, RTO, RPO and amount of data').conflicts([
        'open',
        'recompute',
        'verbose',
      ]),
    )
    .addOption(outOption())
    .option('--json', 'print the results as JSON; with --recompute, the recomputed journal')
    .addOption(
      new Option(
        '--recompute',
        'recompute the results from the raw files and compare them with journal.json',
      ).conflicts('verbose'),
    )
    .addOption(quoteLogsOption())
    .addHelpText(
      'after',
      '\nExit codes: 0 success, 1 a file was modified or a recomputed result differs, 3 usage or environment error.',
    )
  setExtensibleAction(command, report)
}

async function listDrills(names: readonly string[], { out, json }: ReportOptions): Promise<void> {
  if (names.length > 0) throw new EnvironmentError('--list shows all drills; name their folder with --out')
  const { drills, problems } = await readHistory(out)
  if (drills.length + problems.length === 0)
    throw new EnvironmentError(`${displayPath(out)} has no drills; name their folder with --out`)
  print(json ? JSON.stringify(drills, null, 2) : indentedColumns(historyRows(drills)).join('\n'))
  for (const problem of problems) printNotice(problem)
}

async function report(names: readonly string[], options: ReportOptions): Promise<void> {
  if (options.list) return listDrills(names, options)
  if (names.length > 1) throw new EnvironmentError('specify one drill')
  try {
    await showDrill(names[0], options)
  } catch (error) {
    if (error instanceof DrillTooOld && !options.json && !options.recompute)
      return showOwnReports(error.folder, options)
    explainDamagedFiles(error)
  }
}

/** Shows the reports that a drill's own release has written. */
async function showOwnReports(folder: string, options: ReportOptions): Promise<void> {
  const [page, markdown] = [join(folder, 'report.html'), join(folder, 'report.md')]
  const reports = [page, markdown].filter((file) => existsSync(file))
  const problem = `${displayPath(folder)} comes from a release of firedrill that is too old for this one to read`
  if (reports.length === 0) throw new EnvironmentError(`${problem}, and it has no reports. Open it with that release`)
  if (options.open && reports.includes(page)) await openInBrowser(page)
  else if (reports.includes(markdown)) print(await readFile(markdown, 'utf8'))
  printNotice(`${problem}. Its own reports are ${reports.map(displayPath).join(' and ')}`)
}

async function showDrill(drill: string | undefined, options: ReportOptions): Promise<void> {
  if (options.recompute === true) return recompute(drill, options)
  const past = await reportDrill(options.out, drill, options)
  const { journal, folder, integrity } = past
  // Suggest no retry if the recorded command selected cases, because a second `--case` would only add to them.
  const rerun = journal.cases?.some(({ status }) => status === 'not-selected')
    ? undefined
    : (journal.command ?? undefined)
  const page = join(folder, 'report.html')
  if (options.json === true) print(JSON.stringify(journal, null, 2))
  else if (options.verbose ?? !options.open) printDrill(past, options, rerun)
  if (options.open) await openInBrowser(page)
  else if (options.json) printNotice(`report: ${displayPath(page)}`)
  if (past.keepsReports)
    printNotice(
      'an earlier release wrote the reports of this drill, so they were kept; to regenerate them, move report.html away',
    )
  reportProblems(integrity.changed)
}

async function recompute(drill: string | undefined, options: ReportOptions): Promise<void> {
  const { folder, journal, isMigrated, integrity, different, seedMismatches } = await recomputeDrill(options.out, drill)
  if (options.json === true) print(JSON.stringify(journal, null, 2))
  if (isMigrated)
    printNotice(
      'an earlier release saved this drill, so only its verdict, its problems, its RTO, its RPO and its counts are compared',
    )
  reportProblems([...integrity.changed, ...seedMismatches, ...different])
  if (different.length === 0)
    printNotice(
      `recomputed the journal from the raw files in ${folder}: the results are the same (${journal.verdict}, exit code ${journal.exitCode})`,
    )
}

function reportProblems(problems: readonly string[]): void {
  for (const problem of problems) printNotice(problem)
  if (problems.length > 0) process.exitCode = exitCodes.fail
}

function explainDamagedFiles(error: unknown): never {
  const { code, syscall } = error as NodeJS.ErrnoException
  // System errors such as a full disk do not indicate a damaged drill, except for a missing or misplaced file.
  const isSystemError = syscall !== undefined && code !== 'ENOENT' && code !== 'EISDIR'
  if (error instanceof UserError || isSystemError) throw error
  throw new EnvironmentError(`the drill's files are missing or damaged (${messageOf(error)}); choose another drill`, {
    cause: error,
  })
}
