// The world of one command: brought up when it is needed, recreated only if the command made it, or somebody has said that it may.
import { type Command, Option } from 'commander'
import { readyWorld } from '#drill/ready-world.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import type { WorldLock } from '#world/holds/busy-lock.ts'
import type { Engine } from '#world/docker/docker-engine.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { topologyDifferences } from '#world/topology-difference.ts'
import { recreateCommand } from '#world/topology-environment.ts'
import { bringUp } from '#world/up.ts'
import { ask, canAsk } from './ask.ts'
import { drillProgress } from './drill-progress.ts'
import { seeToGuard } from './guard.ts'
import { sayDashboard } from './say-dashboard.ts'
import { say } from './shared.ts'

export interface RecreateOptions {
  readonly recreate?: true
  readonly yes?: true
}

export function addRecreateOption(command: Command): Command {
  if (command.options.every((each) => each.long !== '--yes')) command.option('--yes', 'do not ask before --recreate')
  command.option(
    '--recreate',
    'remove a world of this name, with all that was written to it, and make a new one; asks at a terminal, else needs --yes',
  )
  command.addOption(new Option('--anew').hideHelp())
  return command.on('option:anew', () => {
    command.setOptionValue('recreate', true)
    say('--anew is called --recreate now')
  })
}

export interface KeeperOptions extends RecreateOptions {
  readonly engine: Engine
  readonly config: HostConfig
  readonly name: string
  readonly signal: AbortSignal
  readonly lock: WorldLock
  /** Start the world's dashboard too. */
  readonly dashboard?: boolean
}

export class WorldKeeper implements AsyncDisposable {
  readonly #options: KeeperOptions
  #world: DockerWorld | null = null
  #made = false

  constructor(options: KeeperOptions) {
    this.#options = options
  }

  /** @throws EnvironmentError; a world that was there before is left as it is then */
  async bring(topology: Topology): Promise<DockerWorld> {
    if (this.#world !== null && topologyDifferences(topology, this.#world.topology).length === 0) return this.#world
    const { engine, config, name, signal, lock } = this.#options
    await this.#close()
    const guard = (): Promise<void> => seeToGuard(engine, name, { injects: lock })
    const up = await bringUp({ engine, config, world: name, topology, say, signal, lock, mayGo: this.#mayGo(), guard })
    this.#made ||= up.made
    this.#world = up.world
    await Promise.all([guard(), sayDashboard(name, this.#options.dashboard === true)])
    return up.world
  }

  /** Healthy, without faults, with home as primary, and with room for what the runbook writes: as each drill begins. */
  async ready(topology: Topology, signal: AbortSignal, runbook?: Runbook): Promise<DockerWorld> {
    const world = await this.bring(topology)
    const remake = (why: string): Promise<DockerWorld> => this.remake(why, topology)
    return readyWorld(world, { remake, progress: drillProgress, signal, ...(runbook && { runbook }) })
  }

  /** @throws EnvironmentError if it was there before this command */
  async remake(why: string, topology: Topology): Promise<DockerWorld> {
    const { name } = this.#options
    if (!this.#made)
      throw new EnvironmentError(
        `world ${name} can't be used (${why}), and is left as it is, since it was there before; try ./firedrill heal --world ${name}, or recreate it: ${recreateCommand(name, topology)}`,
      )
    say(`world ${name} is to be recreated: ${why}`)
    await this.#close()
    return this.bring(topology)
  }

  /** Null: nobody has said so. */
  #mayGo(): ((what: string) => Promise<boolean>) | null {
    const { recreate, yes, name, signal } = this.#options
    if (this.#made) return () => Promise.resolve(true)
    if (recreate !== true) return null
    if (yes === true) return () => Promise.resolve(true)
    if (!canAsk())
      return (what) =>
        Promise.reject(
          new EnvironmentError(
            `world ${name} is left as it is: expected a terminal to ask at, or --yes, since this ${what}`,
          ),
        )
    return (what) => ask(`Recreate world ${name}? This ${what}.`, signal)
  }

  async #close(): Promise<void> {
    const world = this.#world
    this.#world = null
    await world?.[Symbol.asyncDispose]()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#close()
  }
}
