// An error in the environment or the command line. It is printed as one line with a suggested fix; the exit code is 3.
import { UserError } from './user-error.ts'

export const environmentExitCode = 3

export class EnvironmentError extends UserError {
  override name = 'EnvironmentError'
}
