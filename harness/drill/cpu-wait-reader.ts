// Fetches the run-queue delay that the processes on the request and failover paths have recorded.
import type { DataSetAdapter } from '#harness/stack.ts'
import { cpuWaitIntervals, type CpuWaitInterval } from '#protocol/cpu-wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { timedHosts } from './one-clock.ts'

const timeoutMs = 900

export class CpuWaitReader {
  readonly #world: RunningWorld
  readonly #dataSet: DataSetAdapter
  /** The cursor is a time rather than an index, so it stays valid when a process restarts. */
  readonly #cursors = new Map<string, string>()
  #fetched: Record<string, CpuWaitInterval[]> = {}

  constructor(world: RunningWorld, dataSet: DataSetAdapter) {
    this.#dataSet = dataSet
    this.#world = world
  }

  /** Fetches new intervals from `sinceNs` on. Never rejects: the next call catches up with a host that did not answer. */
  async fetch(sinceNs: bigint): Promise<void> {
    const { gateway } = this.#world
    const { topology, clientPort: port } = this.#dataSet
    await Promise.allSettled(
      timedHosts(topology).map(async (host) => {
        const path = `/cpu-wait?afterNs=${this.#cursors.get(host) ?? sinceNs}`
        const intervals = await gateway.control(host, { method: 'GET', port, path, reply: cpuWaitIntervals, timeoutMs })
        const last = intervals.at(-1)
        if (last === undefined) return
        this.#cursors.set(host, last.toNs)
        this.#fetched[host] = [...(this.#fetched[host] ?? []), ...intervals]
      }),
    )
  }

  /** Returns the intervals fetched since the previous call, by host. */
  take(): Record<string, CpuWaitInterval[]> {
    const fetched = this.#fetched
    this.#fetched = {}
    return fetched
  }
}
