// Model of the object stores in cold standby. The primary archives to its local store, and the stores replicate each other.
// A store can be partitioned with its region but never loses data.
import type { Fork } from '#orchestrator/agent/core/decisions.ts'
import type { History } from '#protocol/reference/epoch.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'
import type { Network } from '../network.ts'
import type { Steps, SimulatedAbort } from '../steps.ts'
import type { Timeline } from '../timeline.ts'
import type { Agent } from './agent.ts'
import type { Postgres } from './postgres.ts'
import type { WalRecord } from './wal.ts'

/** One epoch's backup and subsequent WAL. Replication is ordered, so each store has a prefix. */
interface Repository {
  readonly history: History
  readonly forks: readonly Fork[]
  readonly wal: readonly WalRecord[]
}

export interface ArchivePorts {
  readonly network: Network
  readonly timeline: Timeline
  readonly random: SeededRandom
  readonly agents: () => readonly Agent[]
}

const archiveEveryMs = 2000
const copyEveryMs = 400

export class Archive {
  readonly #ports: ArchivePorts
  /** By site, then by epoch. */
  readonly #stores = new Map<number, Map<number, Repository>>()
  /** Sites whose stores accept no new data. */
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
    const { timeline, random } = this.#ports
    const due = (): void => {
      task()
      timeline.at(periodMs, due)
    }
    timeline.at(random.between(0, periodMs), due)
  }

  isEverywhere(epoch: number): boolean {
    return [...this.#stores.values()].every((store) => store.has(epoch))
  }

  #archive(agent: Agent): void {
    if (!agent.process.isRunning || !agent.isPrimary || !agent.status().epochCommitted) return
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

  /** Restores the newest usable backup in the local store, with its archived WAL. */
  *restore(postgres: Postgres, stop: SimulatedAbort): Steps<History> {
    const { random } = this.#ports
    const newestFirst = [...(this.#stores.get(postgres.site) ?? [])].toSorted(([left], [right]) => right - left)
    const [, repository] = newestFirst[this.damaged.has(postgres.site) ? 1 : 0] ?? []
    for (let leftMs = random.between(500, 4000); leftMs > 0; leftMs -= 100) {
      yield 100
      stop.throwIfAborted()
      if (repository === undefined) break
    }
    if (repository === undefined) throw new Error('found no backup that can be restored')
    if (random.withProbability(0.05)) throw new Error('the object store did not respond')
    postgres.empty()
    postgres.wal = [...repository.wal]
    postgres.forks = [...repository.forks]
    return repository.history
  }
}
