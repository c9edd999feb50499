// The resilience map: the dependencies of a stack, and what each request does when one of them fails.
import { z } from 'zod'
import { responseChange } from '#schema/load/responses.ts'
import { entryName } from '#schema/names.ts'
import { symptom } from '#schema/journal/client-library.ts'
import { dependency, type Dependency, isOfWorker, use } from '#schema/load/uses.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'

/** The cases of src/features/app-failover/cases/table.ts that a map can show. */
const mapFaults = ['reset', 'silent', 'slow', 'startup', 'crash', 'rolling-restart'] as const
export type MapFault = (typeof mapFaults)[number]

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
  /** The hosts outside the stack that a service tried to reach. The callee `other-hosts` stands for `hostCount` of them. */
  thirdParties: z
    .array(dependency.extend({ hostCount: z.int().optional() }))
    .readonly()
    .optional(),
  /** The services whose DNS queries did not reach the WAN, so that their third parties are unknown. */
  hiddenLookups: z.array(z.string()).readonly().optional(),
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

/** From the best to the worst. */
const behaviors = ['ok', 'slow', 'fails', 'hangs'] as const
export type Behavior = (typeof behaviors)[number]

export const neededToStart = 'needed to start'

const savedCell = z
  .string()
  .refine(
    (text) => text.split(' or ').every((word) => behaviors.some((behavior) => behavior === word)),
    'expected ok, slow, fails or hangs, or alternatives such as "ok or slow"',
  )

/** The file `firedrill-map.yaml`. */
export const savedMap = z.strictObject({
  schemaVersion: z.int().optional(),
  /** Requests per second. A higher rate can make a cell worse. */
  rate: z.number().positive(),
  dependencies: z.array(z.string().regex(/^\S+ -> \S+$/, 'expected CALLER -> CALLEE, such as app -> db')),
  cases: z.record(entryName, z.union([z.literal(neededToStart), z.record(entryName, savedCell)])),
  /** The known defects of each case. They give a warning instead of a failure. */
  'known-defects': z.record(entryName, z.array(z.string())).optional(),
})
export type SavedMap = z.infer<typeof savedMap>

/** The part of a generated runbook that makes it a map. */
export interface MapPlan {
  readonly discovery: Discovery
  /** Includes those that are not selected. */
  readonly cases: readonly MapCase[]
  readonly saved?: SavedMap | undefined
  /** The first case that runs, in which the rules about the map as a whole are judged. */
  readonly firstCase?: string | undefined
}

/** Undefined unless the runbook is that of a map, or of one of its cases. */
export const mapPlanOf = ({ features }: Runbook) => features?.['map'] as MapPlan | undefined

const cell = z.object({
  request: entryName,
  /** `untested` means that this case cannot show the request's behavior, however often it is repeated. */
  behavior: z.enum([...behaviors, 'unknown', 'untested']),
  /** The best and the worst behavior that another run could show. Absent if it is unknown or untested. */
  range: z.tuple([z.enum(behaviors), z.enum(behaviors)]).optional(),
  /** The evidence, or the reason why there is too little. */
  reason: z.string(),
  /** The most frequent status of the failed requests. */
  status: z.int().nullable(),
  /** The app's most frequent explanation of the failures. The text is untrusted. */
  errorText: z.string().optional(),
  /** Set if requests succeeded, but their responses differed from the healthy ones. */
  change: responseChange.optional(),
  latencyMs: z.number().nullable(),
  /** The time from the heal until the recovery; null if none was observed. */
  recoveryMs: z.number().nullable(),
  flags: z.array(z.enum(['collateral', 'misleading-status', 'optional-until-silent', 'not-recovered'])).readonly(),
})
export type MapCell = z.infer<typeof cell>

/** Whether the request was slow, and only one or two of its samples timed out. */
export const isMostlySlow = ({ behavior, range }: Pick<MapCell, 'behavior' | 'range'>): boolean =>
  behavior === 'hangs' && range?.[0] === 'slow'

export const mapRow = mapCase.extend({
  cells: z.array(cell).readonly(),
  /** Only for the fault `startup`. */
  isNeededToStart: z.boolean().optional(),
  /** The services that exited on their own during the fault. */
  exited: z.array(z.string()).readonly().optional(),
  /** The most frequent error that the caller logged during the fault, and not before it. Untrusted. */
  callerError: z.string().optional(),
  /**
   * Set if only background jobs use the dependency, and the workload has no `effect` by which they could be observed.
   */
  hasUnobservedJobs: z.literal(true).optional(),
  /** Set if the rule `service-recovery` did not pass, although every request may have recovered. */
  serviceRecovery: z
    .object({ result: z.enum(['never', 'late', 'unknown']), services: z.array(z.string()).readonly() })
    .optional(),
  /** Set if a cell is clearly better than in the saved map. */
  hasImproved: z.literal(true).optional(),
})
export type MapRow = z.infer<typeof mapRow>

const weakness = z.object({
  cases: z.array(entryName).readonly(),
  summary: z.string(),
  /** Absent if the weakness does not show what to change. */
  fix: z.string().optional(),
  /** Selects which of the cases' `advice` entries apply to this weakness. */
  symptom: symptom.optional(),
})
export type Weakness = z.infer<typeof weakness>

export const resilienceMap = z.object({
  discovery,
  rows: z.array(mapRow).readonly(),
  dependencies: z
    .array(
      dependency.extend({ need: z.enum(['required', 'optional', 'optional-until-silent', 'unreached', 'unknown']) }),
    )
    .readonly(),
  /** The worst first. */
  weaknesses: z.array(weakness).readonly(),
})
export type ResilienceMap = z.infer<typeof resilienceMap>

/** `rate` is in requests per second. */
export const mapBasis = z.object({ discovery, rate: z.number(), timeoutMs: z.number() })

declare module '#schema/journal/journal.ts' {
  interface FeatureKeys {
    /** `mapRow` and `mapBasis` are present if the drill is one case of a map. */
    mapRow?: MapRow | undefined
    mapBasis?: z.infer<typeof mapBasis> | undefined
    map?: ResilienceMap | undefined
  }
}

export type Ends = Pick<MapCase, 'caller' | 'callee'>

export const formatDependency = ({ caller, callee }: Dependency): string => `${caller} -> ${callee}`
export const isSameDependency = (left: Ends, right: Ends): boolean =>
  left.caller === right.caller && left.callee === right.callee

export const isFailure = (behavior: MapCell['behavior']): boolean => behavior === 'fails' || behavior === 'hangs'
/**
 * Whether the request gave the user no result: it failed, hung, or returned an error page that its success condition
 * accepted.
 */
export const hasNoResult = ({ behavior, change }: MapCell): boolean =>
  isFailure(behavior) || change?.kind === 'accepted-error-page'
export const isWorse = (left: Behavior, right: Behavior): boolean => behaviors.indexOf(left) > behaviors.indexOf(right)

/** @param saved a cell of the saved map, such as `ok or slow` */
export const worstAllowed = (saved: string): Behavior => behaviors.findLast((behavior) => saved.includes(behavior))!

/** The uses of one dependency by all requests. */
export function usesOf({ requests }: Discovery, ends: Ends) {
  return requests.flatMap(({ name, uses }) =>
    uses.filter((candidate) => isSameDependency(candidate, ends)).map((candidate) => ({ ...candidate, request: name })),
  )
}

export function isThirdParty({ thirdParties = [] }: Discovery, ends: Ends): boolean {
  return thirdParties.some((thirdParty) => isSameDependency(thirdParty, ends))
}

/**
 * Whether the dependency is a third party that no request is known to use. Another run may therefore not discover it.
 */
export function isIncidental(found: Discovery, ends: Ends): boolean {
  return isThirdParty(found, ends) && usesOf(found, ends).every(({ isUncertain }) => isUncertain)
}

/** Names the service that does the write's background work, preferring the one that the fault affected. */
export function workersOf({ requests }: Discovery, { caller, callee }: Ends): string {
  const uses = requests.find(({ name }) => name === 'write')?.uses ?? []
  const workers = new Set(uses.filter(isOfWorker).map((candidate) => candidate.caller))
  const affected = caller ?? callee
  return workers.size === 0 || workers.has(affected) ? affected : [...workers].join(' or ')
}
