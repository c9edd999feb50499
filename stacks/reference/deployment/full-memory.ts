// Memory limits of a full-size region's containers. Only a runaway process should reach them.
import type { RegionHost } from '#services/shared/reference/host-numbers.ts'
import { defaultMemoryMiB } from '#protocol/capacity.ts'

const larger: Readonly<Partial<Record<RegionHost, number>>> = { postgres: 2048, kafka: 1024 }

export function fullMemoryMiB(host: RegionHost): number {
  return larger[host] ?? defaultMemoryMiB
}
