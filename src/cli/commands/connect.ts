import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { Argument, type Command } from 'commander'
import { isFaultHidden, submitStep } from '#run/live/interactive-drill.ts'
import { keepFile } from '#world/reset/data-state.ts'
import { writeContainerFile } from '#world/docker/docker-files.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { type Engine, requireEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#util/errors.ts'
import { runInteractively } from '#world/docker/attach.ts'
import { containerHandle, findContainer, listContainers } from '#world/docker/world-containers.ts'
import { targetName } from '#schema/topology/service.ts'
import { findService } from '#world/registry.ts'
import { firedrill } from '#world/host/checkout.ts'
import { ensureWatchdog } from '../watchdog/watchdog.ts'
import { createInterruptSignal, hostConfig, integerParser, print, worldOption } from '../shared.ts'
import { resolveContainerTarget, worldTopology } from '../target/target.ts'

export function registerConnect(program: Command): void {
  program
    .command('connect')
    .description('open a client or shell in a container, or forward a port')
    .addArgument(
      new Argument(
        '<target>',
        'container, as SERVICE.SITE or as a unique SERVICE; with :PORT, forward a local port to it',
      ),
    )
    .argument('[command...]', 'command to run instead; put -- before it if it has options')
    .addOption(worldOption())
    .action(async (name: string, command: readonly string[], options: { readonly world: string }) => {
      const [, container = name, portText] = /^(.*):(.*)$/.exec(name) ?? []
      const port = portText === undefined ? null : integerParser('the port', 1, 65_535)(portText)
      if (port !== null && command.length > 0)
        throw new EnvironmentError('specify either a port or a command, not both')
      const engine = await requireEngine(hostConfig())
      const topology = await worldTopology(engine, options.world)
      const target = resolveContainerTarget(topology, container)
      await ensureWatchdog(engine, options.world)
      const facts = await findContainer(engine.docker, options.world, target)
      if (facts.state !== 'running')
        throw new EnvironmentError(
          `${name} of world ${options.world} is not running (${facts.state}); run ${firedrill} fault heal --world ${options.world}`,
        )
      const wan = (await listContainers(engine.docker, options.world)).find(({ service }) => service === 'wan')
      if (wan !== undefined) await writeContainerFile(engine.docker.getContainer(wan.id), keepFile, '')
      await reportAsRepair(options.world, name, command)
      const argv = command.length > 0 ? command : (findService(topology, target)?.connectCommand ?? ['sh'])
      if (port !== null) await forwardPort(engine, options.world, targetName(target), port)
      else process.exitCode = await runInteractively(containerHandle(engine.docker, facts), argv)
    })
}

/**
 * Records the `connect` as a repair step if a drill with a hidden fault is running. The program's arguments are omitted, because
 * they may contain a password that firedrill cannot redact.
 */
async function reportAsRepair(world: string, target: string, [program = '']: readonly string[]): Promise<void> {
  const step = { repair: `firedrill connect ${target} ${program}`.trim() }
  if (await isFaultHidden(world)) await submitStep(world, { id: randomUUID(), step })
}

async function forwardPort({ docker }: Engine, name: string, host: string, port: number): Promise<void> {
  await using world = await openWorldOn(docker, name)
  const probe = await world.gateway.connect(host, port).catch((error: Error) => {
    throw new EnvironmentError(`cannot connect to ${host}:${port} (${error.message}); check the port number`)
  })
  probe.destroy()
  const local = await world.gateway.forward(host, port)
  print(`forwarding 127.0.0.1:${local.port} to ${host}:${port}; press Ctrl-C to stop`)
  await once(createInterruptSignal('stopping'), 'abort')
  await local.close()
}
