// The command that tests an edited workload in a running world.
import { resolve } from 'node:path'
import type { Command } from 'commander'
import type { CommandContext } from '#stacks/plugin.ts'
import { areasOf, hasImplicitRegion } from '#schema/topology/layout.ts'
import { toLogEntry } from '#schema/names.ts'
import { topologyDifferences } from '#schema/topology/topology-difference.ts'
import { EditNeeded, UserError } from '#util/errors.ts'
import { loadDefinition } from './definition.ts'
import type { ComposeWorld } from './health.ts'
import { displayPath, reject } from './source-file.ts'
import { completeWorkload, workloadOf } from './readiness.ts'
import { finishSetup } from './startup.ts'
import { hasHttpWorkload } from './topology.ts'
import { explainProblem, formatTrial, runTrial } from './trial.ts'

async function tryWorkload(world: ComposeWorld, path: string, { print, printNotice }: CommandContext): Promise<void> {
  const { topology } = world
  const stated = await loadDefinition(path, undefined, resolve(path) === topology.file ? topology.overrides : [])
  const { file } = stated
  if (topologyDifferences(stated.topology, topology).some(({ name }) => ['areas', 'instances'].includes(name)))
    reject(file, [], `world ${world.name} has other services or regions. Run firedrill up --recreate.`)
  const options = { isNew: false, startedMs: performance.now(), signal: AbortSignal.any([]), say: printNotice }
  const setup = await finishSetup(world, stated, options)
  const isHttp = [topology, stated.topology].every(hasHttpWorkload)
  // After a setup command, the services may still be starting.
  const needsWait = isHttp && (setup.hasRun || stated.settings.workload === undefined)
  const definition = needsWait ? await completeWorkload(world, stated, setup, options) : stated
  const area = areasOf(topology)[0]!
  const { driver, secrets } = workloadOf(definition, area, setup)
  if (driver.kind === 'command') {
    if (topology.driver !== 'command')
      reject(file, ['workload'], 'the world has no container for a command. Run firedrill up --recreate.')
    printNotice('The command keeps the arguments, image and environment with which the world was created.')
  }
  const trial = await runTrial(world, { driver, secrets }, { timeoutMs: definition.topology.defaults.timeout })
  for (const line of formatTrial(trial)) print(toLogEntry(line))
  if (trial.problem !== null) {
    const located = file.describe({ path: ['workload'], message: trial.problem.message })
    throw new EditNeeded([located, ...explainProblem(trial)].join('\n'))
  }
  print(`The workload of ${displayPath(file.path)} works${hasImplicitRegion(topology) ? '' : ` from ${area}`}.`)
}

export async function addCommands(program: Command, context: CommandContext): Promise<void> {
  program
    .command('try-workload')
    .description('test an edited workload, and show each request')
    .addOption(context.worldOption())
    .option('--topology <file>', "the file with the workload (default: the world's own)")
    .action(({ world: name, topology }: Readonly<{ world: string; topology?: string }>) =>
      context.inWorld(name, 'try-workload', async (world) => {
        if (world.topology.stack !== 'compose')
          throw new UserError(`world ${name} does not run a compose stack; choose another with --world`)
        await tryWorkload(world as ComposeWorld, topology ?? world.topology.file!, context)
      }),
    )
}
