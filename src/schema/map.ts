// The resilience map: the dependencies of a stack, and what each request does when one of them fails.
import { z } from 'zod'
import { entryName } from './names.ts'

export const mapFaults = ['refused', 'silent', 'slow', 'startup', 'rolling-restart'] as const
export type MapFault = (typeof mapFaults)[number]

/** The round-trip time that the fault `slow` adds, which is also the assumed distance to another region. */
export const slowRoundTripMs = 80

/** Compose services, without the numbers of their replicas. The caller opens the connection. */
const dependency = z.object({ caller: z.string(), callee: z.string() })
export type Dependency = z.infer<typeof dependency>

const use = dependency.extend({
  /** For one request. */
  roundTrips: z.number(),
  /** Set if the response does not wait for this traffic, as with a worker's. */
  isBackground: z.boolean().optional(),
  /** Set if the traffic could not be distinguished from that of the idle stack, or only some requests cause it. */
  isUncertain: z.boolean().optional(),
})
export type Use = z.infer<typeof use>

const discoveredRequest = z.object({
  name: entryName,
  /** Such as `GET /product`. */
  label: z.string(),
  /** The service that receives it. */
  entry: z.string(),
  /** The median, without load. */
  latencyMs: z.number(),
  uses: z.array(use).readonly(),
})

export const discovery = z.object({
  /** `replicas` has the names by which faults target the containers. */
  services: z.array(z.object({ name: z.string(), replicas: z.array(z.string()).readonly() })).readonly(),
  edges: z.array(dependency.extend({ protocol: z.enum(['tcp', 'udp']), port: z.int() })).readonly(),
  requests: z.array(discoveredRequest).readonly(),
})
export type Discovery = z.infer<typeof discovery>

/** A rolling restart has no caller, and restarts `callee`. */
const mapCase = z.object({
  name: entryName,
  fault: z.enum(mapFaults),
  caller: z.string().nullable(),
  callee: z.string(),
})
export type MapCase = z.infer<typeof mapCase>

/** The part of a generated runbook that makes it a map. `cases` includes those that are not selected. */
export const mapPlan = z.object({ discovery, cases: z.array(mapCase).readonly() })
export type MapPlan = z.infer<typeof mapPlan>

/** From the best to the worst. */
export const behaviors = ['ok', 'slow', 'fails', 'hangs'] as const

const cell = z.object({
  request: entryName,
  behavior: z.enum([...behaviors, 'unknown']),
  /** The evidence, or the reason why there is too little. */
  reason: z.string(),
  /** The most frequent status of the failed requests. */
  status: z.int().nullable(),
  latencyMs: z.number().nullable(),
  /** From the heal; null if the request did not recover. */
  recoveryMs: z.number().nullable(),
  flags: z.array(z.enum(['collateral', 'misleading-status', 'optional-until-silent', 'not-recovered'])).readonly(),
})
export type MapCell = z.infer<typeof cell>

export const mapRow = mapCase.extend({
  cells: z.array(cell).readonly(),
  /** Only for the fault `startup`. */
  isNeededToStart: z.boolean().optional(),
})
export type MapRow = z.infer<typeof mapRow>

export const resilienceMap = z.object({
  discovery,
  rows: z.array(mapRow).readonly(),
  dependencies: z
    .array(
      dependency.extend({ need: z.enum(['required', 'optional', 'optional-until-silent', 'unreached', 'unknown']) }),
    )
    .readonly(),
  /** The worst first. */
  weaknesses: z.array(z.object({ cases: z.array(entryName).readonly(), summary: z.string() })).readonly(),
})
export type ResilienceMap = z.infer<typeof resilienceMap>
