// The facts about the system under test that a drill records, so that measuring and reporting need no registry.
import { z } from 'zod'
import { effectFacts } from '../load/effect.ts'
import { regionName } from '../topology/sites.ts'

/** A store whose data loss is measured. */
const store = z.object({
  /** The key in `journal.rpo`. */
  name: z.string(),
  label: z.string(),
  /** The regions that have a copy, if the stack knows them. */
  regions: z.array(regionName).readonly().optional(),
  /** Set if the stack guarantees, and checks in its analysis, that acknowledged writes survive a failover. */
  isDurable: z.boolean().optional(),
})
export type Store = z.infer<typeof store>

const capacity = z.record(z.string(), z.object({ cpus: z.number(), memoryBytes: z.number() }))
export type Capacity = z.infer<typeof capacity>

export const stackFacts = z.object({
  label: z.string(),
  summary: z.string(),
  /** The first is the source of truth. */
  stores: z.array(store).readonly(),
  hasPrimary: z.boolean(),
  /** Set if the workload only checks a URL. Every operation is then a read, and there are no markers or final reads. */
  isAvailabilityOnly: z.literal(true).optional(),
  /** Set if the final read goes through the user's app or command, instead of to a database. */
  isReadIndirectly: z.literal(true).optional(),
  /** Set if the load clients connect to a database with firedrill's driver, instead of through an app or a command. */
  hasOwnClient: z.literal(true).optional(),
  /** The services that receive the writes of an HTTP workload. */
  writeHosts: z.array(z.string()).readonly().optional(),
  /** Set if the drill reads the errors and the traffic of each service. */
  hasMonitoredServices: z.literal(true).optional(),
  /**
   * Set if the network traffic between the services is the only evidence of whether a worker or a dependency is
   * working.
   */
  isJudgedByTraffic: z.literal(true).optional(),
  effect: effectFacts.optional(),
  hasEpochs: z.boolean(),
  notCovered: z.array(z.string()).readonly(),
  /** One sentence for each image that ran instead of its source. */
  unbuiltImages: z.array(z.string()).readonly().optional(),
  /** One sentence for each part of a recorded visit that the world lacks. */
  setupGaps: z.array(z.string()).readonly().optional(),
  /** The resources that each region and the witness declare for normal operation. Absent if a service declares nothing. */
  capacity: capacity.optional(),
})
export type StackFacts = z.infer<typeof stackFacts>
