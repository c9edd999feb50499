// The command that tests an edited workload in a running world.
import type { Command } from 'commander'
import type { CommandContext } from '#harness/plugin.ts'
import { trialReply } from '#schema/driver.ts'
import { areasOf, hasImplicitRegion, valueForSite } from '#schema/layout.ts'
import { toLogEntry } from '#schema/names.ts'
import { UserError } from '#util/errors.ts'
import { loadDefinition } from './definition.ts'
import type { ComposeWorld } from './health.ts'
import { displayPath, reject } from './source-file.ts'
import { isStarting } from './startup.ts'

async function tryWorkload(world: ComposeWorld, { print, printNotice }: CommandContext): Promise<void> {
  const { topology, gateway } = world
  const { file, clients, secrets } = await loadDefinition(topology.file, undefined, topology.overrides)
  const area = areasOf(topology)[0]!
  if (!(area in clients)) reject(file, ['regions'], 'the regions have changed. Run firedrill up --recreate.')
  const { driver } = valueForSite(clients, area)
  if (driver.kind === 'command') {
    if (topology.driver !== 'command')
      reject(file, ['workload'], 'the world has no container for a command. Run firedrill up --recreate.')
    printNotice('The command keeps the arguments, image and environment with which the world was created.')
  }
  await world.storeSecrets(secrets)
  const body = { driver, secrets }
  const call = { method: 'POST', path: '/trial', body, reply: trialReply, timeoutMs: 30_000 } as const
  const { exchanges, problem } = await gateway.control(`client.${area}`, call)
  for (const messages of exchanges) print(`${messages.map(toLogEntry).join('\n')}\n\n`)
  if (problem !== null) reject(file, ['workload'], problem)
  print(`The workload of ${displayPath(topology.file)} works${hasImplicitRegion(topology) ? '' : ` from ${area}`}.`)
}

export async function addCommands(program: Command, context: CommandContext): Promise<void> {
  program
    .command('try-workload')
    .description('test an edited workload, and show each request')
    .addOption(context.worldOption())
    .action(({ world: name }: { readonly world: string }) =>
      context.inWorld(name, 'try-workload', async (world) => {
        if (world.topology.stack !== 'compose')
          throw new UserError(`world ${name} does not run a compose stack; choose another with --world`)
        if (await isStarting(world as ComposeWorld))
          throw new UserError(`world ${name} has not finished starting; run firedrill up first`)
        await tryWorkload(world as ComposeWorld, context)
      }),
    )
}
