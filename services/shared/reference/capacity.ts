// Memory and disk capacity of a region's stores, which a long-lived world eventually exhausts.
import { z } from 'zod'

/** Redis's memory usage and limit (services/redis/redis.conf). The projection stops when the limit is reached. */
export const redisMemoryUsage = z.object({ usedBytes: z.number(), limitBytes: z.number() })
export type RedisMemoryUsage = z.infer<typeof redisMemoryUsage>

/** GET /disk on an agent: the file system of its Postgres volume. This is Docker's disk unless the topology sets `disks`. */
export const diskCapacity = z.object({ freeBytes: z.number(), sizeBytes: z.number() })
export type DiskCapacity = z.infer<typeof diskCapacity>
