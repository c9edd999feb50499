// `report`: a past drill again.
import { join } from 'node:path'
import type { Command } from 'commander'
import { renderMarkdown } from '#report/markdown.ts'
import { recomputeDrill, reportDrill } from '#report/past-drill.ts'
import { exitCodes } from '#protocol/journal.ts'
import { ToldError } from '#runtime/told-error.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { otlpEndpoint, print, say } from '../shared.ts'

interface ReportOptions {
  readonly json?: true
  readonly markdown?: true
  readonly recompute?: true
  readonly otlp?: string
}

export function registerReport(program: Command): void {
  program
    .command('report')
    .description("print a past drill's screen again and write its report.html again")
    .argument('[drill]', 'its folder or name (default: the latest)')
    .option('--json', 'print the journal on standard output; with --recompute, the one that is measured again')
    .option('--markdown', 'print it as Markdown, for a pull request')
    .option('--recompute', 'measure again from the raw files, and compare with journal.json')
    .option('--otlp <url>', 'send its traces there by OTLP over HTTP', otlpEndpoint)
    .addHelpText(
      'after',
      '\nExit code: 0; 1 if a file was changed after the drill or a figure comes out otherwise; 3 usage or environment.',
    )
    .action(report)
}

async function report(drill: string | undefined, options: ReportOptions): Promise<void> {
  const drillsFolder = join(checkout, 'drills')
  if (options.recompute === true) return recompute(drillsFolder, drill, options)
  const { journal, folder, screen, integrity } = await mendable(() => reportDrill(drillsFolder, drill))
  if (options.json === true) print(JSON.stringify(journal, null, 2))
  else print(options.markdown === true ? renderMarkdown(journal, integrity.changed) : screen)
  say(`report: ${join(folder, 'report.html')}`)
  if (options.otlp !== undefined) {
    // OpenTelemetry is slow to load.
    const { sendTraces } = await import('#observe/telemetry/send-traces.ts')
    say(await sendTraces(folder, options.otlp))
  }
  tell(integrity.changed)
}

async function recompute(drillsFolder: string, drill: string | undefined, options: ReportOptions): Promise<void> {
  const { folder, journal, integrity, different, undrawn } = await mendable(() => recomputeDrill(drillsFolder, drill))
  if (options.json === true) print(JSON.stringify(journal, null, 2))
  else if (options.markdown === true) print(renderMarkdown(journal, integrity.changed))
  tell(integrity.changed)
  tell(undrawn)
  tell(different)
  if (different.length === 0) say(`measured again from the raw files of ${folder}: the same journal, byte for byte`)
}

/** What is wrong with a drill's files, each in a line of its own. */
function tell(wrongs: readonly string[]): void {
  for (const wrong of wrongs) say(wrong)
  if (wrongs.length > 0) process.exitCode = exitCodes.fail
}

async function mendable<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work()
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException
    // What the system refuses is the machine's, such as a full disk, unless a file is missing or is none.
    const isMachines = syscall !== undefined && code !== 'ENOENT' && code !== 'EISDIR'
    if (error instanceof ToldError || isMachines) throw error
    throw new EnvironmentError(
      `expected the files as a drill leaves them, saw others (${(error as Error).message}): take another drill`,
      { cause: error },
    )
  }
}
