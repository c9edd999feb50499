// Fetches the run-queue delay that the processes on the request and failover paths have recorded.
import { cpuWaitIntervals, type CpuWaitInterval } from '#protocol/cpu-wait.ts'
import { serviceInstances } from '#protocol/layout.ts'
import type { RunningWorld } from '#world/running-world.ts'

/** `postgres` is the agent. Bridges and object stores are omitted: they run at low priority by design. */
const services = ['client', 'gate', 'controller', 'postgres']
const timeoutMs = 900

export class CpuWaitReader {
  readonly #world: RunningWorld
  /** The cursor is a time rather than an index, so it stays valid when a process restarts. */
  readonly #cursors = new Map<string, string>()
  #fetched: Record<string, CpuWaitInterval[]> = {}

  constructor(world: RunningWorld) {
    this.#world = world
  }

  /** Fetches new intervals from `sinceNs` on. Never rejects: the next call catches up with a host that did not answer. */
  async fetch(sinceNs: bigint): Promise<void> {
    const { topology, gateway } = this.#world
    await Promise.allSettled(
      serviceInstances(topology, services).map(async ({ service, site }) => {
        const host = `${service}.${site}`
        const path = `/cpu-wait?afterNs=${this.#cursors.get(host) ?? sinceNs}`
        const intervals = await gateway.control(host, { method: 'GET', path, reply: cpuWaitIntervals, timeoutMs })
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
