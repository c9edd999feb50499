// The command `region`, with which the page for the person on call fences, fails back and checks a rehearsal's world.
import { Argument, type Command, Option } from 'commander'
import { commandContext } from '#cli/command-context.ts'
import { print, printEntry, readInput, worldOption } from '#cli/shared.ts'
import type { ComposeWorld } from '#compose/health.ts'
import { reloadDefinition } from '#compose/load/definition.ts'
import type { Instance } from '#compose/topology.ts'
import { fenceRegion } from '#run/steps/fence.ts'
import { isRegion } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { parseDuration } from '#schema/values.ts'
import { EnvironmentError } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import { firedrill } from '#world/host/checkout.ts'
import { type CheckScope, type Condition, type Problems, regionChecks, serviceChecks } from './checks.ts'
import { type FailbackStage, failbackStages, findObstacles } from './failback.ts'
import { namesOf } from './instances.ts'
import { RegionOperator } from './operator.ts'

const failedCheckExitCode = 1

interface WorldOptions {
  readonly world: string
}

interface CheckOptions extends WorldOptions {
  readonly within?: number
}

export function registerRegion(program: Command): void {
  const region = program
    .command('region', { hidden: true })
    .description('run a step or a check from recovery-plan.md')
    .helpCommand(false)
  region
    .command('fence')
    .description("stop a region's services, so that no heal starts them")
    .argument('<region>', 'region to fence')
    .addOption(worldOption())
    .action(fence)
  region
    .command('failback')
    .description('run one stage of the failback')
    .addArgument(new Argument('<stage>', 'stage to run').choices(Object.keys(failbackStages)))
    .addOption(worldOption())
    .action(failBack)
  const conditions = Object.keys({ ...serviceChecks, ...regionChecks })
  const parseWithin = (text: string): number => readInput('--within: ', () => parseDuration(text))
  region
    .command('check')
    .description('exit with 1 unless a step has taken effect')
    .addArgument(new Argument('<condition>', 'expected state').choices(conditions))
    .argument('<name...>', `services for ${Object.keys(serviceChecks).join(', ')}; otherwise a region`)
    .addOption(new Option('--within <time>', 'wait this long for the check to pass').argParser(parseWithin))
    .addOption(worldOption())
    .action(check)
}

function inSecondRegion(
  name: string,
  lockAs: string | null,
  work: (scope: CheckScope) => Promise<void>,
): Promise<void> {
  return commandContext.inWorld(name, lockAs, async (running) => {
    if (running.topology.secondRegion === undefined)
      throw new EnvironmentError(
        `world ${name} has no second region; start one with ${firedrill} up --set second-region.active=true`,
      )
    const world = running as ComposeWorld
    await work({ world, definition: await reloadDefinition(world.topology), signal: AbortSignal.any([]) })
  })
}

function findRegion({ topology }: ComposeWorld, name: string): Region {
  if (isRegion(topology, name)) return name
  throw new EnvironmentError(`unknown region ${JSON.stringify(name)}; use one of: ${topology.regions.join(', ')}`)
}

function findInstance({ topology: { instances } }: ComposeWorld, name: string): Instance {
  const instance = instances.find(({ service }) => service === name)
  if (instance !== undefined) return instance
  throw new EnvironmentError(`unknown service ${JSON.stringify(name)}; use one of: ${namesOf(instances).join(', ')}`)
}

/** It takes no lock, so that it also works in a game day. */
function fence(name: string, options: WorldOptions): Promise<void> {
  return inSecondRegion(options.world, null, async ({ world, signal }) => {
    const kill = await fenceRegion(world, findRegion(world, name), signal)
    await kill()
    print(`region ${name} is fenced`)
  })
}

function failBack(stage: FailbackStage, options: WorldOptions): Promise<void> {
  return inSecondRegion(options.world, 'region failback', async (scope) => {
    const obstacles = (await findObstacles(scope, stage)).join('; ')
    if (obstacles !== '')
      throw new EnvironmentError(`the stage ${stage} cannot run: ${obstacles}. Follow recovery-plan.md in order`)
    const operator = new RegionOperator(scope.world, scope.definition, { report: printEntry })
    await failbackStages[stage].run(operator, scope)
  })
}

const isOfServices = (condition: Condition): condition is keyof typeof serviceChecks => condition in serviceChecks

function check(condition: Condition, names: readonly string[], options: CheckOptions): Promise<void> {
  return inSecondRegion(options.world, null, async (scope) => {
    const { world, signal } = scope
    const poll = (): Promise<Problems> => {
      if (!isOfServices(condition)) return regionChecks[condition](scope, findRegion(world, names.join(' ')))
      const instances = names.map((name) => findInstance(world, name))
      return serviceChecks[condition](scope, instances)
    }
    const problems = await waitUntil(poll, options.within ?? 0, signal)
    for (const problem of problems) printEntry(`failed: ${world.redact(problem)}`)
    if (problems.length === 0) printEntry(`passed: ${condition} ${names.join(' ')}`)
    else process.exitCode = failedCheckExitCode
  })
}
