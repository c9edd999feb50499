// The observations that the multi-writer stack records for its rules.
import { z } from 'zod'
import { groupNames } from '#services/shared/multi-writer/delivery.ts'

export const deliveryCounts = ['delivered', 'lost', 'duplicated', 'out of order'] as const

/** The effects of one consumer group, compared with the drill's changes; null if the sink lost its record of them. */
const groupDelivery = z
  .object({ counts: z.record(z.enum(deliveryCounts), z.int()), hasCaughtUp: z.boolean() })
  .nullable()
export type GroupDelivery = z.infer<typeof groupDelivery>

export const multiWriterEvidence = z.object({
  /** The regions that set changes of this drill aside, with the key of one and the reason. */
  unmerged: z.array(z.object({ region: z.string(), count: z.int(), example: z.string() })),
  /** One error for each region that could not be read. */
  readErrors: z.array(z.string()),
  /** By consumer group, or the reason why they could not be read. Absent without consumers. */
  delivery: z.union([z.record(z.enum(groupNames), groupDelivery), z.string()]).optional(),
})
export type MultiWriterEvidence = z.infer<typeof multiWriterEvidence>
