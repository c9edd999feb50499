// The `steering` key of a journal. Times are in ms from the start of a change; see contributing/world.md#recovery-curves.
import { z } from 'zod'
import { populationNames, steeringModes } from './settings.ts'

const steeringTime = z.discriminatedUnion('status', [
  z.object({ status: z.literal('measured'), lowMs: z.number(), highMs: z.number() }),
  /** The event had not happened by the end of the observation. */
  z.object({ status: z.literal('not recovered') }),
  z.object({ status: z.literal('unknown'), reason: z.string() }),
])
export type SteeringTime = z.infer<typeof steeringTime>

/** From `ms` until the next point, between `low` and `high` percent of the affected clients had recovered. */
export const curvePoint = z.object({ ms: z.number(), low: z.number(), high: z.number() })
export type CurvePoint = z.infer<typeof curvePoint>

export const prediction = z.object({
  /** Clients recover uniformly in this interval; null if they never do. */
  uniform: z.object({ fromMs: z.number(), toMs: z.number() }).nullable(),
  /** Whether the measured curve agrees within its resolution; null if the measurement cannot decide. */
  matches: z.boolean().nullable(),
  reason: z.string(),
})
export type Prediction = z.infer<typeof prediction>

/**
 * How the clients recovered from a change. A client here is one client group with DNS steering, and a whole client area
 * in the other modes. After a drain, a client has recovered once it has left the region.
 */
const recovery = z.object({
  /** `all` combines the populations, weighted by their configured percentages. */
  population: z.enum(['all', ...populationNames]),
  requests: z.enum(['all', 'reads', 'writes']),
  affected: z.int(),
  unaffected: z.int(),
  /** Empty if no client was affected or operations are missing. */
  curve: z.array(curvePoint),
  /** The time until 50 %, 90 % and all of the affected clients had recovered; null if none was affected. */
  p50: steeringTime.nullable(),
  p90: steeringTime.nullable(),
  all: steeringTime.nullable(),
  /** The median time from a client's last failure to its next success. */
  resolutionMs: z.number().nullable(),
  prediction: prediction.nullable(),
})
export type Recovery = z.infer<typeof recovery>

/** A time is null if it does not apply. */
const steeringChange = z.object({
  kind: z.enum(['fault', 'drain', 'shift-traffic']),
  title: z.string(),
  t0Ns: z.string(),
  /** The time until the heal, the next change or the end of the load. */
  observedMs: z.number(),
  /** The time until the first (`lowMs`) and the last (`highMs`) steering agent declared the region down. */
  detection: steeringTime.nullable(),
  /** The time until the first (`lowMs`) and the last (`highMs`) edge router moved its route. */
  routeMoved: steeringTime.nullable(),
  /** Null unless `routeMoved` was measured. */
  brokenConnections: z.int().nullable(),
  /** The requests that failed until the next change, including those after the heal; null if operations are missing. */
  failedRequests: z.int().nullable(),
  /** After a drain or a shift of 100 %, the start and end of the last request to the region. */
  lastRequest: steeringTime.nullable(),
  /** The first entry covers all clients and requests. Empty for a shift of less than 100 %. */
  recovery: z.array(recovery),
})
export type SteeringChange = z.infer<typeof steeringChange>

export const steeringResults = z.object({ mode: z.enum(steeringModes), changes: z.array(steeringChange) })
