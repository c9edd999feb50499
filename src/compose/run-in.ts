import { lastLines } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { ComposeWorld } from './health.ts'
import type { Instance } from './topology.ts'

/** Returns the trimmed standard output. @throws EnvironmentError with the end of the output if the command fails */
export async function runIn(
  world: ComposeWorld,
  instance: Instance,
  argv: readonly string[],
  variables = {},
  limitMs?: number,
): Promise<string> {
  const assignments = Object.entries(variables).map((pair) => pair.join('='))
  const { exitCode, stdout, stderr } = await world.exec(instance, argv, limitMs, assignments)
  if (exitCode === 0) return stdout.trim()
  const output = lastLines(world.redact(stderr || stdout), 3)
  throw new EnvironmentError(`${argv[0]} failed in ${instance.service}: ${quoteOutput(output)}`)
}
