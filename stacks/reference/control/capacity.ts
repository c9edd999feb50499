// Reads the memory and disk capacity of each region's stores. A store that does not respond in time is null.
import { busReply } from '#services/shared/reference/bus.ts'
import { type DiskCapacity, diskCapacity, type RedisMemoryUsage } from '#services/shared/reference/capacity.ts'
import type { Region } from '#protocol/sites.ts'
import type { RunningWorld } from '#world/running-world.ts'

const timeoutMs = 2500

export interface RegionCapacity {
  readonly redis: RedisMemoryUsage | null
  /** The file system of the Postgres volume. */
  readonly disk: DiskCapacity | null
}
export type WorldCapacity = Readonly<Record<Region, RegionCapacity>>

export async function readWorldCapacity({
  gateway,
  topology,
}: Pick<RunningWorld, 'gateway' | 'topology'>): Promise<WorldCapacity> {
  const call = { method: 'GET', timeoutMs } as const
  const entries = await Promise.all(
    topology.regions.map(async (region): Promise<[Region, RegionCapacity]> => {
      const [bus, disk] = await Promise.all([
        gateway.control(`gate.${region}`, { ...call, path: '/bus', reply: busReply }).catch(() => null),
        gateway.control(`postgres.${region}`, { ...call, path: '/disk', reply: diskCapacity }).catch(() => null),
      ])
      return [region, { redis: bus?.projection?.memory ?? null, disk }]
    }),
  )
  return Object.fromEntries(entries)
}
