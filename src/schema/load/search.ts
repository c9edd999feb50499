// The routes of a load client that a compose stack uses to search for suitable requests, if the topology's workload is
// incomplete.
import { z } from 'zod'
import { responseSummary, texts } from './http-template.ts'

/** POST /visit sends a GET request as a check would, up to `count` times in a row. It stops at the first failure. */
export const visitRequest = z.object({ url: z.string(), headers: texts, count: z.int().min(1).max(1000) })
export type VisitRequest = z.infer<typeof visitRequest>

export const visitReply = z.object({
  /** The number of successful requests. A slow app gets fewer than `count`. */
  succeeded: z.int(),
  problem: z.string().nullable(),
  /** The last response, with its whole body. It may contain secrets. */
  response: responseSummary.extend({ hasRateLimit: z.boolean() }).optional(),
})
export type VisitReply = z.infer<typeof visitReply>
