// The CPU and memory that a stack declares for normal operation (docs/learn/patterns.md).
import type { Capacity } from '#schema/record/stack-facts.ts'
import { electorateOf, type Layout, mapSites } from './layout.ts'
import type { Service } from './service.ts'

/** The memory limit of firedrill's own containers, unless they state another. */
export const defaultMemoryMiB = 512

/**
 * CPU priorities, as Docker's `cpu_shares`. An ordinary process has 1024. The WAN and the load clients rank highest,
 * because their scheduling delays would be measured as network latency. All values exceed 2600, because under cgroup
 * v2, runc before 1.3.2 ranks fewer shares below an ordinary process (opencontainers/runc issue 4772).
 */
export const cpuShares = { wan: 8192, client: 4096, serving: 2700 } as const

/** Parses a Compose byte value such as `512m` or `1.5GB`. Returns NaN for anything else. */
export function parseBytes(value: unknown): number {
  const [, amount, unit = ''] = /^([\d.]+) ?([kmgt]?)i?b?$/.exec(String(value).toLowerCase()) ?? []
  return Math.floor(Number(amount) * 1024 ** ['', 'k', 'm', 'g', 't'].indexOf(unit))
}

/** Sums the reservations of each region and of the witness, without client areas. Undefined if they are not declared. */
export function capacityBySite(layout: Layout, services: readonly Service[]): Capacity | undefined {
  const counted = services.filter(({ reserved }) => reserved !== undefined)
  if (counted.length === 0 || counted.some(({ reserved }) => reserved === null)) return undefined
  return mapSites(electorateOf(layout), (site) => {
    const local = counted.filter((service) => service.site === site).flatMap(({ reserved }) => reserved ?? [])
    const nanoCpus = local.reduce((total, { cpus }) => total + Math.round(cpus * 1e9), 0)
    return { cpus: nanoCpus / 1e9, memoryBytes: local.reduce((total, { memoryBytes }) => total + memoryBytes, 0) }
  })
}
