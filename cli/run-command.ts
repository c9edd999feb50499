import './stacks.ts'
import { CommanderError } from 'commander'
import { environmentExitCode } from '#world/host/environment-error.ts'
import { formatError } from './format-error.ts'
import { createProgram } from './program.ts'

/** Runs one command line (without the program name). A failure prints one line and sets `process.exitCode`. */
export async function runCommand(argv: readonly string[]): Promise<void> {
  try {
    const program = await createProgram(argv[0])
    if (argv.length === 0) program.outputHelp()
    else await program.parseAsync(argv, { from: 'user' })
  } catch (error) {
    process.exitCode = report(error)
  }
}

/** Prints the error, unless Commander already has, and returns the exit code. */
function report(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : environmentExitCode
  process.stderr.write(`firedrill: ${formatError(error)}\n`)
  return environmentExitCode
}
