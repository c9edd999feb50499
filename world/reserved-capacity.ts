// The CPU and memory that a stack declares for normal operation (docs/explanation/cost.md).
import type { Capacity } from '#protocol/stack-facts.ts'
import { electorateOf, type Layout, mapSites } from '#protocol/layout.ts'
import type { SiteContainer } from './docker/site-containers.ts'
import { containerDefaults } from './docker/testbed.ts'

type Reservation = Capacity[string] & { readonly site: string | null }

/** Parses a Compose byte value such as `512m` or `1.5GB`. Returns NaN for anything else. */
export function parseBytes(value: unknown): number {
  const [, amount, unit = ''] = /^([\d.]+) ?([kmgt]?)i?b?$/.exec(String(value).toLowerCase()) ?? []
  return Math.floor(Number(amount) * 1024 ** ['', 'k', 'm', 'g', 't'].indexOf(unit))
}

/** firedrill's own containers have no CPU limit at full size, and count as one core. */
export function fullSizeReservation({ site, settings }: SiteContainer): Reservation {
  return { site, cpus: 1, memoryBytes: parseBytes(settings['mem_limit'] ?? containerDefaults.mem_limit) }
}

/** Sums the reservations of each region and of the witness. Client areas are omitted. */
export function capacityBySite(layout: Layout, reservations: readonly Reservation[]): Capacity {
  return mapSites(electorateOf(layout), (site) => {
    const local = reservations.filter((reservation) => reservation.site === site)
    const nanoCpus = local.reduce((total, { cpus }) => total + Math.round(cpus * 1e9), 0)
    return { cpus: nanoCpus / 1e9, memoryBytes: local.reduce((total, { memoryBytes }) => total + memoryBytes, 0) }
  })
}
