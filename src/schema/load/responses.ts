// The routes with which a load client finds error pages that have a 2xx status (docs/reference/drivers.md#error-pages).
import { z } from 'zod'
import { nanoseconds } from '../nanoseconds.ts'
import { type DriverSettings, requestsOf } from './driver.ts'

const condition = z.union([z.object({ contains: z.string() }), z.object({ lacks: z.array(z.string()) })])
export type LearnedCondition = z.infer<typeof condition>

/** A request's accepted responses differed from its healthy ones after a fault. The texts are redacted, but untrusted. */
export const responseChange = z.object({
  request: z.string(),
  /** The index of the step, for a request that consists of several. */
  step: z.int(),
  status: z.int(),
  /**
   * `error-page`: the responses should have counted as failures. `accepted-error-page`: the same, but they meet the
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

/** POST /responses/compare compares the responses of the latest load before and after this time. */
export const compareRequest = z.object({ faultNs: nanoseconds })
/** Also the body of POST /responses/adopt, which adds the conditions to the client's workload. */
export const responseChanges = z.object({ changes: z.array(responseChange) })

export const isLearned = ({ kind, condition: found }: ResponseChange): boolean =>
  kind === 'error-page' && found !== undefined

/** Formats a condition as it is written in a topology file. */
export function formatCondition(learned: LearnedCondition): string {
  if ('contains' in learned) return `contains: ${JSON.stringify(learned.contains)}`
  return `lacks: [${learned.lacks.map((text) => JSON.stringify(text)).join(', ')}]`
}

/** Returns a copy of the settings with the conditions of these changes. */
export function withConditions(driver: DriverSettings, changes: readonly ResponseChange[]): DriverSettings {
  const copy = structuredClone(driver)
  for (const { request, step, condition: learned } of changes) {
    const template = requestsOf(copy)[request]?.[step]
    if (learned === undefined || template === undefined) continue
    if ('contains' in learned) template.contains ??= learned.contains
    else template.lacks = [...(template.lacks ?? []), ...learned.lacks]
  }
  return copy
}
