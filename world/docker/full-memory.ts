// How much memory the containers of a region may use at full size: bounds that only a runaway meets.
import type { RegionHost } from '#protocol/sites.ts'

export const usualMemoryMiB = 512
const larger: Readonly<Partial<Record<RegionHost, number>>> = { postgres: 2048, kafka: 1024 }

export function fullMemoryMiB(host: RegionHost): number {
  return larger[host] ?? usualMemoryMiB
}
