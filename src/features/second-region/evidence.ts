// The readings of the feature's observers, which a record has under `evidence.custom`.
import { z } from 'zod'
import type { Evidence } from '#schema/record/evidence.ts'
import { backupResult, realBackup, standbyContainer } from './results.ts'

/** A service of region b looked up a third party's name at some time within this period, in ms from the origin. */
const standbyLookup = z.object({ caller: z.string(), host: z.string(), fromMs: z.number(), toMs: z.number() })
export type StandbyLookup = z.infer<typeof standbyLookup>

/** A server that accepts writes may still replicate, have a stopped link to its source, or start with a replica's options. */
const replicaRemnant = z.enum(['running-link', 'stopped-link', 'options'])
export type ReplicaRemnant = z.infer<typeof replicaRemnant>

const takeover = z.object({
  /** The stores of the new region that still refuse writes. */
  replicas: z.array(z.string()).readonly(),
  /** The stores of the new region that accept writes, but whose promotion is incomplete. */
  remnants: z
    .array(z.object({ store: z.string(), remnant: replicaRemnant }))
    .readonly()
    .default([]),
  /** The stores of the old region that ran as primaries at any reading. */
  oldPrimaries: z.array(z.string()).readonly(),
  /** The services that still copy files from the old region. */
  copiers: z.array(z.string()).readonly(),
  /** The proxies that still lead to the old region's stores. */
  proxies: z.array(z.string()).readonly(),
  isTrafficMoved: z.boolean(),
})
export type Takeover = z.infer<typeof takeover>

/** A service of region b that did not start, or did not keep running. */
export const standbyFailure = z.object({
  /** A clause, such as `app-b.b exited`. */
  problem: z.string(),
  /** The last lines of its log. They are redacted, but untrusted. */
  log: z.array(z.string()).readonly(),
})
export type StandbyFailure = z.infer<typeof standbyFailure>

const regionEvidence = z.object({
  standby: z.array(standbyContainer).readonly().optional(),
  standbyFailure: standbyFailure.optional(),
  backup: backupResult.optional(),
  realBackup: realBackup.optional(),
  /** Docker's name of each container, by its service, for the commands of a recovery plan. */
  containerNames: z.record(z.string(), z.string()).optional(),
  /** The state in which the latest recovery plan has left the services. Absent until one has run. */
  takeover: takeover.optional(),
  /** Completes `traffic` for a second region. `outsideServices` has the services in no region, by address. */
  standbyCalls: z
    .object({ outsideServices: z.record(z.string(), z.string()), lookups: z.array(standbyLookup).readonly() })
    .optional(),
})
export type RegionEvidence = z.infer<typeof regionEvidence>

export const regionEvidenceOf = ({ custom = {} }: Evidence): RegionEvidence => regionEvidence.parse(custom)

/** The phase of a switchover's steps in which firedrill takes a manifest. */
export const comparisonPhase = 'test overhead'
