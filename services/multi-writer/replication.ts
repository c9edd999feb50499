// Publishes the outbox and merges the changes of other regions. Acknowledgements go from Postgres to Postgres, so a
// record that Kafka loses is resent. Both directions are idle once everything is acknowledged.
import { randomUUID } from 'node:crypto'
import { type Progress, progress } from '#services/shared/multi-writer/api.ts'
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import { monotonicMs } from '#util/clock.ts'
import { ConditionVariable } from '#util/condition-variable.ts'
import type { Log } from '#util/log.ts'
import { messageOf } from '#util/errors.ts'
import { pause } from '#util/wait.ts'
import type { Cache } from './cache.ts'
import type { ChangeLog } from './change-log.ts'
import type { Store } from './store.ts'
import { decodeRecord, type Incoming } from './transaction.ts'

const progressEveryMs = 1000
const retryMs = 250

type Parts = Readonly<{
  topology: Pick<MultiWriterTopology, 'batch-interval'>
  region: string
  peers: readonly string[]
  store: Store
  cache: Cache
  changes: ChangeLog
  log: Log
}>

export class Replication {
  readonly #parts: Parts
  readonly #wakeUp = new ConditionVariable()
  /** By peer: the latest own change that it has applied, and the latest change that it is known to have published. */
  readonly #acknowledged = new Map<string, number>()
  readonly #announced = new Map<string, number>()
  #published = 0
  #pruned = 0
  #resendAfter = Infinity
  #hasChanges = true
  #owesProgress = false
  #progressDueMs = 0

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Call after any commit that may have added to the outbox. */
  wake(): void {
    this.#hasChanges = true
    this.#wakeUp.wake()
  }

  /** Retries every failure, and resolves once `signal` is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { changes, store, log, topology } = this.#parts
    changes.subscribe({
      includeOwn: false,
      loadPosition: () => store.transact([], ({ cursor }) => cursor.position),
      handle: (records, position) => this.#receive(records.map(decodeRecord), position),
    })
    const needsProgress = (): boolean => this.#owesProgress || this.#published > this.#pruned
    while (!signal.aborted) {
      try {
        await this.#wakeUp.until(() => this.#hasChanges || needsProgress(), Infinity, signal)
        await this.#wakeUp.until(() => this.#hasChanges, this.#progressDueMs - monotonicMs(), signal)
        // After a failed commit, this settles its outcome before the outbox is read.
        await store.recover()
        if (this.#hasChanges) await this.#publishChanges()
        if (monotonicMs() >= this.#progressDueMs) await this.#publishProgress()
        // Each batch costs CPU time in every region.
        await pause(topology['batch-interval'])
      } catch (error) {
        if (signal.aborted) return
        log.warn({ reason: messageOf(error) }, 'cannot publish the outbox')
        this.#hasChanges = true
        await pause(retryMs)
      }
    }
  }

  async #publishChanges(): Promise<void> {
    const { store, changes, region } = this.#parts
    this.#hasChanges = false
    this.#published = Math.min(this.#published, this.#resendAfter)
    this.#resendAfter = Infinity
    const rows = await store.query<{ seq: number; change: string }>('outbox', this.#published)
    if (rows.length === 0) return
    await changes.publish(rows.map(({ seq, change }) => ({ id: `${region}-${seq}`, value: Buffer.from(change) })))
    this.#published = rows.at(-1)!.seq
    // The batch may have been truncated.
    this.#hasChanges = true
  }

  async #publishProgress(): Promise<void> {
    const { store, changes, peers, region } = this.#parts
    this.#owesProgress = false
    const acknowledged = Math.min(...peers.map((peer) => this.#acknowledged.get(peer) ?? 0))
    await store.query('prune', acknowledged)
    this.#pruned = acknowledged
    // The log is ordered, so a change that was announced before this load and is not applied has been lost.
    const announced = [...this.#announced]
    const { applied } = (await store.load([])).cursor
    const missing = announced.filter(([peer, seq]) => seq > (applied[peer] ?? 0)).map(([peer]) => peer)
    const awaiting = this.#published > acknowledged ? this.#published : 0
    const message: Progress = { origin: region, seq: 0, applied, missing, awaiting }
    await changes.publish([{ id: randomUUID(), value: Buffer.from(JSON.stringify(message)) }])
    this.#progressDueMs = monotonicMs() + progressEveryMs
  }

  async #receive(records: readonly Incoming[], position: string): Promise<void> {
    const { store, cache } = this.#parts
    const reports = records.map(({ seq, json }) => (seq === 0 ? progress.safeParse(json).data : undefined))
    const changes = records.filter((_, index) => reports[index] === undefined)
    const keys = [...new Set(changes.map(({ key }) => key))]
    if (changes.length > 0) {
      const merging = store.transact(keys, (transaction) => {
        for (const change of changes) transaction.receive(change)
        transaction.cursor.position = position
      })
      await cache.invalidateAfter(merging, keys)
    }
    for (const report of reports) if (report) this.#learn(report)
  }

  #learn({ origin: peer, applied, awaiting, missing }: Progress): void {
    const acknowledged = Math.max(applied[this.#parts.region] ?? 0, this.#acknowledged.get(peer) ?? 0)
    this.#acknowledged.set(peer, acknowledged)
    this.#announced.set(peer, awaiting)
    this.#owesProgress ||= awaiting > 0
    if (missing.includes(this.#parts.region)) {
      this.#resendAfter = Math.min(this.#resendAfter, acknowledged)
      this.#hasChanges = true
    }
    this.#wakeUp.wake()
  }
}
