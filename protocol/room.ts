// What a region's stores have used of what they may use. A world that lives for weeks meets these bounds one day.
import { z } from 'zod'

/** Bytes of memory that Redis uses, and the most that it may (services/redis/redis.conf). Beyond it no event is projected any more. */
export const memoryRoom = z.object({ usedBytes: z.number(), limitBytes: z.number() })
export type MemoryRoom = z.infer<typeof memoryRoom>

/** GET /disk of a Postgres's agent: bytes of the file system that its volume lies on. All volumes of a world lie on Docker's, unless the topology gives each Postgres a disk. */
export const diskRoom = z.object({ freeBytes: z.number(), sizeBytes: z.number() })
export type DiskRoom = z.infer<typeof diskRoom>

/** `maxmemory` of services/redis/redis.conf. */
export const redisLimitBytes = 256 * 2 ** 20
/** What an order takes for good, rounded up from what docs/how-to/long-lived-worlds.md measured: in a region's Redis, and on the disk of the stores of three regions together. */
export const orderBytes = { redis: 460, disk: 6144 } as const

/** As people read it: `77 MB`. */
export function inMegabytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MB`
}
