// Runs a benchmark's Node.js script inside a container.
import type { ContainerWorld } from '#world/running-world.ts'
import type { Target } from '#schema/topology/service.ts'

/**
 * @param script may use `require`, and `await` at top level; `process.argv` has the arguments from 1 on
 * @returns the script's stdout
 * @throws Error with the script's stderr if it fails
 */
export async function runScript(
  world: ContainerWorld,
  target: Target,
  script: string,
  ...args: readonly string[]
): Promise<string> {
  const asModule = `import { createRequire } from 'node:module'\nconst require = createRequire('/')\n${script}`
  const result = await world.exec(target, ['node', '--input-type=module', '-e', asModule, ...args])
  if (result.exitCode !== 0) throw new Error(`${target.service}.${target.site}: ${result.stderr.trim()}`)
  return result.stdout
}
