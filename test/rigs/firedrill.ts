// The tool as people run it, in a process of its own.
import { join } from 'node:path'
import { checkout } from '#world/host/checkout.ts'
import { type Ended, run } from '#world/host/child-process.ts'

/** What `node` runs. */
export const commandLine = join(checkout, 'cli', 'main.ts')

/** The longest command of the tests, a drill of cold standby with its `up`, took up to 370 s on two slow processors. */
const endsWithinMs = 600_000

/**
 * Resolves only when nobody has its pipes open any more, so that a process left behind that held one would be noticed.
 * @throws Error with what it has said, if it does not end
 */
export async function firedrill(...argv: readonly string[]): Promise<Ended> {
  return firedrillWith({}, ...argv)
}

/** @param variables of the environment, beside this process's own */
export async function firedrillWith(
  variables: Readonly<Record<string, string>>,
  ...argv: readonly string[]
): Promise<Ended> {
  const said: string[] = []
  const late = Promise.withResolvers<never>()
  const timer = setTimeout(() => {
    const words = [`expected the end of \`firedrill ${argv.join(' ')}\` within ${endsWithinMs} ms; it said:`, ...said]
    late.reject(new Error(words.join('\n')))
  }, endsWithinMs)
  const ended = run([process.execPath, commandLine, ...argv], {
    cwd: checkout,
    environment: { ...process.env, ...variables },
    onLine: (line) => said.push(line),
  })
  try {
    return await Promise.race([ended, late.promise])
  } finally {
    clearTimeout(timer)
  }
}
