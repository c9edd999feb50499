// Objects that a store found missing or corrupt on its disk, and their repair.
import { z } from 'zod'

/** Damage is listed for this long, and in any case until `backup verify` has reported it. */
export const recentDamageMs = 10 * 60_000

/** The value of `repairedFrom` if an operator put the original file back. */
export const originalFile = 'the original file'

const damageReport = z.object({
  key: z.string(),
  damage: z.enum(['missing', 'corrupt']),
  /** Time since the store noticed the damage. */
  ageMs: z.number(),
  /** The source of the replacement, such as `objects.b`; null if there has been none. */
  repairedFrom: z.string().nullable(),
  isAcknowledged: z.boolean(),
})
export type DamageReport = z.infer<typeof damageReport>

/** GET /damage?dataSet= on a store: the latest damage to each object since the store started. */
export const damageReply = z.array(damageReport)

/** POST /damage/acknowledge on a store: the damage to these objects has been reported to an operator. */
export const acknowledgeRequest = z.strictObject({ keys: z.array(z.string()) })

export function describeObject(key: string): string {
  const [, epoch, segment] = /\/epoch-(\d+)\/archive\/.*\/([\dA-F]{24})[^/]*-[^/]*$/.exec(key) ?? []
  return segment === undefined ? `object ${key}` : `WAL segment ${segment} of epoch ${epoch}`
}
