import { verdictOfExperiment } from '#tools/experiment/conclusions.ts'
import { renderMarkdown, renderText } from '#tools/experiment/render.ts'
import type { Result } from '#tools/experiment/result.ts'
import { exitCodes } from '#schema/journal.ts'
import { environmentExitCode } from '#util/errors.ts'
import type { SummaryOptions } from '#harness/report/summary-options.ts'
import { screenOf } from '#world/host/terminal.ts'
import { print } from './shared.ts'

/** Also sets the exit code. */
export function printExperiment(
  result: Result,
  format: 'text' | 'json' | 'markdown',
  options: SummaryOptions = {},
): void {
  const verdict = verdictOfExperiment(result)
  if (format === 'json') print(JSON.stringify({ verdict, ...result }, null, 2))
  else if (format === 'markdown') print(renderMarkdown(result, options))
  else print(renderText(result, screenOf(process.stdout).columns))
  process.exitCode = verdict === 'error' ? environmentExitCode : exitCodes[verdict]
}
