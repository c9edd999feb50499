import { CommanderError } from 'commander'
import { environmentExitCode } from '#world/host/environment-error.ts'
import { wordsOf } from './error-words.ts'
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

/** 3 for what the user or the machine has to mend, in one line; whatever else is thrown is a bug of this tool, and so is told. */
function report(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : environmentExitCode
  process.stderr.write(`firedrill: ${wordsOf(error)}\n`)
  return environmentExitCode
}
