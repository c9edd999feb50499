// The samples of accepted responses in which the judge finds error pages (docs/reference/drivers.md#error-pages).
import { z } from 'zod'
import { nanoseconds } from '../nanoseconds.ts'
import { pageFacts } from './page.ts'

const condition = z.union([z.object({ contains: z.string() }), z.object({ lacks: z.array(z.string()) })])
export type LearnedCondition = z.infer<typeof condition>

const phrases = z.array(z.string()).readonly()

/** Accepted responses after the first fault that have the same text, which no healthy response has. */
const responseVariant = z.object({
  page: pageFacts,
  /** Whether the last response of the load is among them. */
  isLast: z.boolean(),
  /** Whether the store has the keys of all these writes or reads. Absent if that is not known. */
  isStored: z.boolean().optional(),
  /** Phrases that the body of each healthy response contains literally, and none of these bodies. */
  lacked: phrases,
  /** Phrases that each of these bodies contains literally, and no healthy one. */
  added: phrases,
})
export type ResponseVariant = z.infer<typeof responseVariant>

/** The accepted responses to one request of one client. The texts are redacted, but untrusted. */
export const responseSamples = z.object({
  request: z.string(),
  /** The index of the step, for a request that consists of several. */
  step: z.int(),
  /** Whether the request has a `contains` or an `ok`. */
  hasCondition: z.boolean(),
  /** Responses from before the first fault, in chronological order. */
  healthy: z.array(pageFacts).readonly(),
  variants: z.array(responseVariant).readonly(),
})
export type ResponseSamples = z.infer<typeof responseSamples>

/** The judge's finding that a request's accepted responses differed from its healthy ones after a fault. */
export const responseChange = z.object({
  request: z.string(),
  /** The index of the step, for a request that consists of several. */
  step: z.int(),
  status: z.int(),
  /**
   * `error-page`: the responses may be failures. `accepted-error-page`: the same, but they meet the
   * request's stated condition. `degraded`: they may still have been useful.
   */
  kind: z.enum(['error-page', 'accepted-error-page', 'degraded']),
  /** The app's own message; empty if it gave none. */
  text: z.string(),
  /** The start of the healthy text that the changed responses lacked; may be empty. */
  missing: z.string(),
  /**
   * A condition that holds for every healthy response, and for none of the changed ones. Absent if there is no such
   * condition.
   */
  condition: condition.optional(),
})
export type ResponseChange = z.infer<typeof responseChange>

/** POST /responses/sample returns the responses of the latest load before and after this time. */
export const sampleRequest = z.object({ faultNs: nanoseconds })
export const sampleReply = z.object({ samples: z.array(responseSamples) })

/** Formats a condition as it is written in a topology file. */
export function formatCondition(learned: LearnedCondition): string {
  if ('contains' in learned) return `contains: ${JSON.stringify(learned.contains)}`
  return `lacks: [${learned.lacks.map((text) => JSON.stringify(text)).join(', ')}]`
}
