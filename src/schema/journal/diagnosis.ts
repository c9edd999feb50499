// The explanation of an incident, and the service logs that it quotes. A diagnosis never affects the verdict.
import { z } from 'zod'
import { signedNanoseconds } from '../nanoseconds.ts'
import { damageSymptom } from './client-library.ts'

/** One line of logs.ndjson. The text is redacted, limited in length and free of control characters, but untrusted. */
export const logLine = z.object({
  /** Docker's timestamp, converted to the world's monotonic clock. */
  atNs: signedNanoseconds,
  /** The name that reports use for the container, such as `redis1` or `postgres.a`. */
  service: z.string(),
  text: z.string(),
})
export type LogLine = z.infer<typeof logLine>

/** A container whose log was requested. */
export const logSource = z.object({
  service: z.string(),
  site: z.string(),
  /** True for firedrill's own containers, such as the WAN and the load clients. */
  isTestbed: z.boolean(),
  /** A sentence that says which lines are missing and why; null if the log is complete. */
  omitted: z.string().nullable(),
})
export type LogSource = z.infer<typeof logSource>

/** A member's first observed role, or a change of it. A member that does not answer is `unreachable`. */
export const roleChange = z.object({
  atNs: signedNanoseconds,
  service: z.string(),
  region: z.string(),
  role: z.string(),
})
export type RoleChange = z.infer<typeof roleChange>

/** The log line, role change or event on which a statement rests. */
const evidence = z.object({ atMs: z.number(), service: z.string(), text: z.string() })
export type Evidence = z.infer<typeof evidence>

/** The event that ends a named phase, in ms from the incident's t0. */
export interface PhaseEnd extends Evidence {
  readonly name: string
  /**
   * The member that is the primary after this event. If it is not set, the last phase ends when the new primary takes
   * over.
   */
  readonly promoted?: string | undefined
  /** Set for work that begins only when the new primary serves the clients. */
  readonly followsTakeover?: boolean
}

const phase = z.object({
  /**
   * Such as `detection`. Null if no log pattern names this phase; if `evidence` is null too, the time is unexplained.
   */
  name: z.string().nullable(),
  fromMs: z.number(),
  toMs: z.number(),
  evidence: evidence.nullable(),
  /** The setting that determines the duration, if a pattern or the stack names one. */
  setting: z.string().nullable(),
})
export type Phase = z.infer<typeof phase>

/** Unsuccessful operations with the same reason, apart from numbers and addresses. */
const errorGroup = z.object({
  reason: z.string(),
  /** Set if `reason` quotes the app's own error message. */
  quotesApp: z.literal(true).optional(),
  count: z.int(),
  areas: z.array(z.string()),
  fromMs: z.number(),
  toMs: z.number(),
})

/**
 * What a diagnosed cause explains. `loss` includes writes that only one of two primaries has. `return` is a region's
 * outage after the heal, and `service` is a service that did not recover. `logs` lists the new errors of the other
 * services, which may be unrelated.
 */
export const diagnosisTopics = ['outage', 'loss', 'corruption', 'jobs', 'return', 'service', 'logs'] as const
export type DiagnosisTopic = (typeof diagnosisTopics)[number]

/** The services that the evidence holds responsible for damaged data, and the store concerned if it is known. */
const blame = z.object({
  symptom: damageSymptom,
  services: z.array(z.string()).readonly(),
  store: z.string().optional(),
})
export type Blame = z.infer<typeof blame>

const cause = z.object({
  topic: z.enum(diagnosisTopics).default('outage'),
  summary: z.string(),
  evidence: evidence.nullable(),
  setting: z.string().nullable(),
  blame: blame.optional(),
  /** Set for a symptom that does not show its own cause, such as a new error in a log. */
  isSymptom: z.literal(true).optional(),
  /** Set if the outage began and ended with its fault. */
  isFaultItself: z.literal(true).optional(),
  /** Set if the cause can affect several incidents, as two primaries do. Only the last of them lists it. */
  spansIncidents: z.literal(true).optional(),
  /** The change that removes this cause, in whole sentences. */
  fix: z.string().optional(),
})

/** All times count from the incident's t0. */
export const diagnosis = z.object({
  /**
   * The duration that the phases explain: the RTO, the observed part of an outage that did not end, or else the time
   * until the first acknowledged write.
   */
  durationMs: z.number(),
  /** The phases, which are contiguous from 0 to `durationMs`. */
  phases: z.array(phase),
  /** The member that took over, and the first write acknowledged after that; null if none took over. */
  newPrimary: z
    .object({
      service: z.string(),
      atMs: z.number(),
      usedAtMs: z.number().nullable(),
      /**
       * True if the member merely came back with its earlier role. That does not prove that the other members accepted
       * it as the primary.
       */
      isResumed: z.boolean().default(false),
    })
    .nullable(),
  /** Observations that explain an outage or a loss but have no duration, most important first. */
  causes: z.array(cause),
  /** The clients' errors, in order of first occurrence. */
  errors: z.array(errorGroup),
})
export type Diagnosis = z.infer<typeof diagnosis>

interface Diagnosed {
  readonly incidents: readonly { readonly diagnosis: Diagnosis | null }[]
}

export const diagnosedCauses = ({ incidents }: Diagnosed) =>
  incidents.flatMap(({ diagnosis }) => diagnosis?.causes ?? [])

export function blamesOf(journal: Diagnosed): readonly Blame[] {
  const all = diagnosedCauses(journal).flatMap((candidate) => candidate.blame ?? [])
  return damageSymptom.options.flatMap((name) => all.filter(({ symptom }) => symptom === name))
}

/** Returns the `fix` of each diagnosed cause that has one of these topics. */
export function diagnosedFixes(journal: Diagnosed, ...topics: DiagnosisTopic[]): readonly string[] {
  return diagnosedCauses(journal).flatMap(({ topic, fix }) => (topics.includes(topic) ? (fix ?? []) : []))
}

/** The evidence for the total time of several phases. One log line can stand for its repetitions, but no step for another. */
export function evidenceOfPhases(phases: readonly Phase[]): Evidence | null {
  const first = phases[0]!.evidence
  if (first?.service !== 'runbook') return first
  return { ...first, text: [...new Set(phases.flatMap(({ evidence }) => evidence?.text ?? []))].join('; ') }
}
