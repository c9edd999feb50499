// `up`: a world, ready for use.
import type { Command } from 'commander'
import { topologyNotes } from '#runbook/topology-file.ts'
import { topologyWords } from '#runbook/topology-words.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { connectEngine, reachEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { planUp } from '#world/up.ts'
import { hostConfig, interruption, print, say, worldOption, worldWords } from '../shared.ts'
import { addTopologyOptions, topologyFrom, type TopologyOptions } from '../topology-options.ts'
import { addRecreateOption, type RecreateOptions, WorldKeeper } from '../world-keeper.ts'

interface UpOptions extends TopologyOptions, RecreateOptions {
  readonly world: string
  readonly dashboard: boolean
  readonly dryRun?: true
}

export function registerUp(program: Command): void {
  const command = program
    .command('up')
    .description(
      'bring a world up and wait until it is ready; start what is dead or paused in one that exists; only --recreate removes it',
    )
    .addOption(worldOption())
    .option('--no-dashboard', 'start no dashboard')
    .option('--dry-run', 'print what would be done; asks Docker what is there')
  addRecreateOption(addTopologyOptions(command)).action(up)
}

async function up(options: UpOptions): Promise<void> {
  const config = hostConfig()
  const topology = await topologyFrom(options)
  for (const note of topologyNotes(topology)) say(note)
  if (options.dryRun === true) {
    const engine = await reachEngine(config)
    print(await planUp(engine.docker, options.world, topology, options.recreate === true))
    print(`asked for: ${topologyWords(topology)}`)
    return
  }
  const signal = interruption('a world that is being made is taken down, one that was there stays')
  const engine = await connectEngine(config, say)
  await using lock = await lockWorld({ docker: engine.docker, world: options.world, doing: 'up', say })
  await using keeper = new WorldKeeper({ ...options, engine, config, name: options.world, signal, lock })
  const world = await keeper.ready(topology, AbortSignal.any([signal, lock.lost]))
  if (signal.aborted) throw new EnvironmentError(`interrupted; world ${world.name} is left up`)
  const where = worldWords(world.name)
  const first = topology.regions.length === 1 ? 'region-restart' : 'region-loss'
  print(`world ${world.name} is ready; next: ./firedrill status${where}, ./firedrill run ${first}${where}`)
}
