import { writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { errorSuite, renderSuites } from '#report/ci/junit.ts'
import { makeFolder } from '#util/files.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import type { SummaryOptions } from '#report/terminal/summary-options.ts'

/** Writes the file that an option names. @throws EnvironmentError */
export async function writeOutput(option: string, file: string, text: string): Promise<void> {
  try {
    // In `run --junit runbook.yaml`, the user forgot the JUnit file's name. Do not overwrite the runbook.
    if (/\.ya?ml$/.test(file)) throw new Error('it is named like a runbook')
    makeFolder(dirname(file))
    await writeFile(file, text)
  } catch (error) {
    throw new EnvironmentError(`cannot write the ${option} file ${file} (${messageOf(error)}); choose another path`, {
      cause: error,
    })
  }
}

/** Replaces a JUnit file with an error, so that CI cannot show an earlier run's results. @throws EnvironmentError */
export function writeJunitError(file: string, message: string, options: SummaryOptions = {}): Promise<void> {
  return writeOutput('--junit', file, renderSuites([errorSuite('firedrill run', message, options)]))
}
