// The waits of a map's case. Each ends as soon as every request has enough operations for its cell.
import { unmetAfterHeal, unmetBeforeFault, unmetDuringFault } from '#harness/measure/map/evidence.ts'
import type { Evidence } from '#schema/evidence.ts'
import type { FaultRecord } from '#schema/journal.ts'
import { waitUntil } from '#util/wait.ts'
import type { Collector } from '../collect/collector.ts'
import type { EffectWatch } from '../collect/effect-watch.ts'
import type { Note } from '../progress.ts'

export class MapWaits {
  /** Set before the load begins, if the workload has an effect. */
  effects: EffectWatch | undefined
  readonly #collector: Collector
  readonly #faults: () => readonly FaultRecord[]

  constructor(collector: Collector, faults: () => readonly FaultRecord[]) {
    this.#collector = collector
    this.#faults = faults
  }

  /** @throws Interrupted */
  async waitForBaseline(signal: AbortSignal, note: Note): Promise<void> {
    await waitUntil(async () => unmetBeforeFault(await this.#read()), 30_000, signal, note)
  }

  /** @throws Interrupted */
  async holdUntilMeasured(withinMs: number, signal: AbortSignal, note: Note): Promise<void> {
    await waitUntil(async () => unmetDuringFault(await this.#read()), withinMs, signal, note)
  }

  /** Ends at the recovery limit at the latest. @throws Interrupted */
  async waitForRecovery(signal: AbortSignal, note: Note): Promise<Evidence> {
    await waitUntil(async () => unmetAfterHeal(await this.#read()), Infinity, signal, note)
    return {}
  }

  /** Whether the latest operation of every request has succeeded. */
  get isServing(): boolean {
    const latest = new Map(this.#collector.loads[0].operations.map(({ request, outcome }) => [request, outcome]))
    return latest.values().every((outcome) => outcome === 'ok')
  }

  async #read() {
    // The time comes first, so that every operation that ended before it is known.
    const { atNs: nowNs } = await this.#collector.clock.now()
    await this.#collector.catchUp()
    const [{ runbook, operations }] = this.#collector.loads
    const fault = this.#faults().find(({ outside }) => !outside)
    return { runbook, operations, fault, effects: this.effects?.lookups, nowNs }
  }
}
