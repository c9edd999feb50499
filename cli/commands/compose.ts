import type { Command } from 'commander'
import { isReference } from '#services/shared/reference/topology.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { print } from '../shared.ts'
import { addTopologyOptions, topologyFromOptions, type TopologyOptions } from '../topology-options.ts'
import { composeText } from '../compose-text.ts'

export function registerCompose(program: Command): void {
  const command = program.command('compose').description('print the Docker Compose file for a topology')
  addTopologyOptions(command).action(async (options: TopologyOptions) => {
    const topology = await topologyFromOptions(options)
    if (isReference(topology) && topology.disk !== null)
      throw new EnvironmentError(
        'a Compose file cannot limit disk sizes; remove the disk setting, or use ./firedrill up',
      )
    print(await composeText(topology))
  })
}
