// Takes a snapshot of the copied files at one moment, and brings it to the other region (src/containers/copy/).
import { type ComposeWorld, findContainer } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import { runIn } from '#compose/run-in.ts'
import type { Instance } from '#compose/topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { isWithinPath } from '#util/paths.ts'
import { retryUntilSuccess } from '#util/wait.ts'
import { copierOf } from '../generation/generate.ts'
import { instanceIn } from './replicas.ts'

/** The time allowed for a copier's rsync daemon to listen. */
const retryMs = 10_000

/** Times on the world's clock. */
export interface SnapshotPause {
  readonly fromNs: bigint
  readonly toNs: bigint
}

export class FileCopies {
  /** The services with an entry in `copy`. */
  readonly services: readonly string[]
  readonly #world: ComposeWorld
  readonly #definition: Definition
  readonly #signal: AbortSignal

  constructor(world: ComposeWorld, definition: Definition, signal: AbortSignal) {
    this.services = [...new Set(world.topology.secondRegion!.copies.map(({ service }) => service))]
    this.#world = world
    this.#definition = definition
    this.#signal = signal
  }

  copiersIn(region: Region): readonly Instance[] {
    return this.services.map((service) => instanceIn(this.#world, region, copierOf(service)))
  }

  /** Pauses the writers only while the files that have changed during a first pass are copied again. */
  async takeSnapshot(region: Region): Promise<SnapshotPause> {
    const world = this.#world
    const runInAll = (command: string) =>
      settleAllOrThrow(this.copiersIn(region).map((copier) => runIn(world, copier, ['firedrill-copy', command])))
    const containers = await world.containers()
    const running = this.#writersIn(region).filter((writer) => findContainer(containers, writer)?.state === 'running')
    if (running.length > 0) await runInAll('stage')
    const fromNs = await world.wan.clockNs()
    try {
      await world.pause(running)
      await runInAll('seal')
    } finally {
      await world.unpause(running)
    }
    return { fromNs, toNs: await world.wan.clockNs() }
  }

  /**
   * Brings the latest snapshot of one service to this region.
   * @param command `follow` allows a later `refresh`, and `finish` forbids it
   */
  async fetch(region: Region, service: string, command: 'follow' | 'refresh' | 'finish'): Promise<void> {
    const copier = instanceIn(this.#world, region, copierOf(service))
    const fetch = () => runIn(this.#world, copier, ['firedrill-copy', command])
    await (command === 'refresh' ? fetch() : retryUntilSuccess(fetch, retryMs, { signal: this.#signal }))
  }

  async copy(from: Region, to: Region, command: 'follow' | 'finish'): Promise<void> {
    if (this.services.length === 0) return
    await this.takeSnapshot(from)
    await settleAllOrThrow(this.services.map((service) => this.fetch(to, service, command)))
  }

  /** The services with copied files, and those that share their volumes. A replicated store has only others, such as a key. */
  #writersIn(region: Region): readonly Instance[] {
    const { instances, secondRegion } = this.#world.topology
    const { copies, replicated } = secondRegion!
    const { services } = this.#definition.outline
    const sources = copies.flatMap(({ service, path }) =>
      services
        .get(service)!
        .volumes.filter(({ target }) => isWithinPath(target, path) || isWithinPath(path, target))
        .flatMap(({ source }) => source ?? []),
    )
    return instances.filter(({ site, isGenerated, source, duplicateOf: name = source }) => {
      if (site !== region || isGenerated || replicated.includes(name)) return false
      const { volumes, volumes_from: lenders } = services.get(name)!
      const sharesVolume = volumes.some((mount) => !mount.read_only && sources.includes(mount.source ?? ''))
      const owners = [name, ...lenders.flatMap((text) => text.split(':'))]
      return sharesVolume || owners.some((owner) => this.services.includes(owner))
    })
  }
}
