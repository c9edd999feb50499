import { Argument, type Command } from 'commander'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { runInteractively } from '#world/docker/terminal.ts'
import { findContainer } from '#world/docker/world-containers.ts'
import { ensureWatchdog } from '../watchdog.ts'
import { hostConfig, worldOption } from '../shared.ts'
import { resolveContainerTarget } from '../target.ts'

const programs: Readonly<Record<string, readonly string[]>> = {
  postgres: ['psql', '-U', 'agent', '-h', '/var/run/postgresql', 'firedrill'],
  redis: ['redis-cli'],
}

export function registerConnect(program: Command): void {
  program
    .command('connect')
    .description('open psql, redis-cli or a shell in a container')
    .addArgument(new Argument('<target>', 'container, such as postgres.a, redis.b or app.c'))
    .argument('[command...]', 'command to run instead; put -- before it if it has options')
    .addOption(worldOption())
    .action(async (name: string, command: readonly string[], options: { readonly world: string }) => {
      const engine = await requireEngine(hostConfig())
      const target = await resolveContainerTarget(engine, options.world, name)
      await ensureWatchdog(engine, options.world)
      const { docker } = engine
      const { id, state } = await findContainer(docker, options.world, target)
      if (state !== 'running')
        throw new EnvironmentError(
          `${name} of world ${options.world} is not running (${state}); run ./firedrill heal --world ${options.world}`,
        )
      const argv = command.length > 0 ? command : (programs[target.service] ?? ['sh'])
      process.exitCode = await runInteractively(docker, id, argv)
    })
}
