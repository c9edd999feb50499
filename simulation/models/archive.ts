// The object stores of cold standby: a primary puts a backup of its epoch and then its WAL into that of its region, and the stores copy
// each other. A store is lost from sight with its region's links, and never loses what it has.
import type { Fork } from '#orchestrator/agent/core/decisions.ts'
import type { History } from '#protocol/epoch.ts'
import type { Chance } from '#runtime/chance.ts'
import type { Network } from '../network.ts'
import type { Steps, Stop } from '../steps.ts'
import type { Timeline } from '../timeline.ts'
import type { Agent } from './agent.ts'
import type { Postgres } from './postgres.ts'
import type { WalRecord } from './wal.ts'

/** Of one epoch: its backup, and the WAL that has followed. Copies are made in order, so a store has a beginning of it. */
interface Repository {
  readonly history: History
  readonly forks: readonly Fork[]
  readonly wal: readonly WalRecord[]
}

export interface ArchivePorts {
  readonly network: Network
  readonly timeline: Timeline
  readonly chance: Chance
  readonly agents: () => readonly Agent[]
}

const archiveEveryMs = 2000
const copyEveryMs = 400

export class Archive {
  readonly #ports: ArchivePorts
  /** By site, then by epoch. */
  readonly #stores = new Map<number, Map<number, Repository>>()
  /** Sites whose stores take nothing new. */
  readonly stalled = new Set<number>()
  /** Sites whose newest backup can't be used. */
  readonly damaged = new Set<number>()

  constructor(ports: ArchivePorts) {
    this.#ports = ports
  }

  boot(): void {
    for (const agent of this.#ports.agents()) {
      const { site } = agent.process
      this.#stores.set(site, new Map())
      this.#every(archiveEveryMs, () => this.#archive(agent))
      this.#every(copyEveryMs, () => this.#copyInto(site))
    }
  }

  #every(periodMs: number, task: () => void): void {
    const { timeline, chance } = this.#ports
    const due = (): void => {
      task()
      timeline.at(periodMs, due)
    }
    timeline.at(chance.between(0, periodMs), due)
  }

  isEverywhere(epoch: number): boolean {
    return [...this.#stores.values()].every((store) => store.has(epoch))
  }

  #archive(agent: Agent): void {
    if (!agent.process.isAtWork || !agent.isPrimary || !agent.status().epochCommitted) return
    const { history, begun } = agent.disk.load()
    const { forks, wal, flushedCount } = agent.postgres
    this.#put(agent.process.site, begun, { history, forks, wal: wal.slice(0, flushedCount) })
  }

  #copyInto(site: number): void {
    const { network } = this.#ports
    for (const [from, store] of this.#stores)
      if (network.isUp(from, site, 'kafka') && network.isUp(site, from, 'kafka'))
        for (const [epoch, repository] of store) this.#put(site, epoch, repository)
  }

  #put(site: number, epoch: number, repository: Repository): void {
    const store = this.#stores.get(site)
    if (!this.stalled.has(site) && repository.wal.length > (store?.get(epoch)?.wal.length ?? 0))
      store?.set(epoch, repository)
  }

  /** The newest epoch that has a usable backup in the region's own store, with the WAL that is there. */
  *restore(postgres: Postgres, stop: Stop): Steps<History> {
    const { chance } = this.#ports
    const newestFirst = [...(this.#stores.get(postgres.site) ?? [])].toSorted(([left], [right]) => right - left)
    const [, repository] = newestFirst[this.damaged.has(postgres.site) ? 1 : 0] ?? []
    for (let leftMs = chance.between(500, 4000); leftMs > 0; leftMs -= 100) {
      yield 100
      stop.throwIfAborted()
      if (repository === undefined) break
    }
    if (repository === undefined) throw new Error('expected a backup that can be restored, saw none')
    if (chance.is(0.05)) throw new Error('the object store did not answer')
    postgres.empty()
    postgres.wal = [...repository.wal]
    postgres.forks = [...repository.forks]
    return repository.history
  }
}
