// Fetches the run-queue delay that the processes on the request and failover paths have recorded.
import { type CpuWaitInterval, cpuWaitIntervals } from '#protocol/cpu-wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { type HostClocks, remoteHostOf } from '#world/host-clocks.ts'
import { timedHosts } from './one-clock.ts'

const timeoutMs = 900

export class CpuWaitReader {
  readonly #world: RunningWorld
  readonly #clocks: HostClocks
  /** The cursor is a time rather than an index, so it stays valid when a process restarts. */
  readonly #cursors = new Map<string, string>()
  #fetched: Record<string, CpuWaitInterval[]> = {}

  constructor(world: RunningWorld, clocks: HostClocks) {
    this.#clocks = clocks
    this.#world = world
  }

  /** Fetches new intervals from `sinceNs` on. Never rejects: the next call catches up with a host that did not answer. */
  async fetch(sinceNs: bigint): Promise<void> {
    const { gateway, topology } = this.#world
    await Promise.allSettled(
      timedHosts(topology).map(async (host) => {
        const [afterNs, remote] = [BigInt(this.#cursors.get(host) ?? sinceNs), remoteHostOf(this.#world, host)]
        // The cursor is on the hub's clock, so a remote process cannot apply it.
        const path = `/cpu-wait?afterNs=${remote === undefined ? afterNs : 0}`
        let intervals = await gateway.control(host, { method: 'GET', path, reply: cpuWaitIntervals, timeoutMs })
        if (remote !== undefined) {
          const toHub = await this.#clocks.converter(this.#world, remote, `${host} cpu-wait`)
          intervals = intervals
            .map((each) => ({ ...each, fromNs: toHub(each.fromNs), toNs: toHub(each.toNs) }))
            .filter(({ fromNs }) => BigInt(fromNs) >= afterNs)
        }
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
