import { verdictOfExperiment } from '#experiments/conclusions.ts'
import { renderText } from '#experiments/render.ts'
import type { Result } from '#experiments/result.ts'
import { exitCodes } from '#schema/journal/journal.ts'
import { environmentExitCode } from '#util/errors.ts'
import { screenOf } from '#world/host/terminal.ts'
import { print } from '../shared.ts'

/** Prints the result of an experiment, and sets the exit code. */
export function printExperiment(result: Result, format: 'text' | 'json'): void {
  const verdict = verdictOfExperiment(result)
  if (format === 'json') print(JSON.stringify({ verdict, ...result }, null, 2))
  else print(renderText(result, screenOf(process.stdout).columns))
  process.exitCode = verdict === 'error' ? environmentExitCode : exitCodes[verdict]
}
