import type { Command } from 'commander'
import { keepWorld } from '#harness/drill/leftover-state.ts'
import { topologyNotes } from '#harness/runbook/topology-file.ts'
import { describeTopology } from '#harness/runbook/describe-topology.ts'
import { isReference } from '#services/shared/reference/topology.ts'
import { connectEngine, requireEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { planUp } from '#world/up.ts'
import { hostConfig, createInterruptSignal, print, printNotice, worldOption, formatWorldFlag } from '../shared.ts'
import { readExistingTopology } from '../existing-topology.ts'
import {
  addTopologyOptions,
  mergeTopologyOptions,
  topologyFromOptions,
  type TopologyOptions,
} from '../topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldManager } from '../world-manager.ts'

interface UpOptions extends TopologyOptions, RecreateOptions {
  readonly world: string
  readonly dashboard: boolean
  readonly dryRun?: true
}

export function registerUp(program: Command): void {
  const command = program
    .command('up')
    .description('create or repair a world and wait until it is ready')
    .addOption(worldOption())
    .option('--no-dashboard', 'do not start the dashboard')
    .option('--dry-run', 'print the planned changes; needs Docker')
  addRecreateOption(addTopologyOptions(command)).action(up)
}

async function up(options: UpOptions): Promise<void> {
  const config = hostConfig()
  // Plain `up` must not replace a world of another stack with the default one.
  const isPlain = options.topology === undefined && Object.keys(await mergeTopologyOptions(options)).length === 0
  const existing = isPlain ? await readExistingTopology(options.world) : null
  const topology = existing !== null && !isReference(existing) ? existing : await topologyFromOptions(options)
  for (const note of topologyNotes(topology)) printNotice(note)
  if (options.dryRun === true) {
    const engine = await requireEngine(config)
    print(await planUp(engine.docker, options.world, topology, options.recreate === true))
    print(`requested: ${describeTopology(topology)}`)
    return
  }
  const interrupted = createInterruptSignal('stopping, and removing the world if this command created it')
  const engine = await connectEngine(config, printNotice)
  await using manager = await WorldManager.open({ ...options, engine, interrupted, doing: 'up' })
  const world = await manager.ready(topology)
  await keepWorld(world)
  if (interrupted.aborted) throw new EnvironmentError(`interrupted; world ${world.name} is still running`)
  const where = formatWorldFlag(world.name)
  const first = topology.regions.length === 1 ? 'region-restart' : 'region-loss'
  print(`world ${world.name} is ready; next: ./firedrill status${where}, ./firedrill run ${first}${where}`)
}
