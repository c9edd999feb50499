import type { Command } from 'commander'
import { printNotice } from '#cli/shared.ts'
import { environmentExitCode, UserError } from '#util/errors.ts'

/** Runs the command of an npm script, and exits with the same codes as firedrill. */
export async function runScript(command: Command): Promise<void> {
  command.exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : environmentExitCode))
  try {
    await command.parseAsync()
  } catch (error) {
    if (!(error instanceof UserError)) throw error
    printNotice(error.message)
    process.exitCode = environmentExitCode
  }
  // Flush the output and exit explicitly, because keep-alive connections would keep the process running.
  process.stdout.write('', () => process.exit())
}
