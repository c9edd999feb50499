// Statements about a stack. The runner and the judge test these, and never the kind of stack.
import { z } from 'zod'

/** The traits of a system that firedrill measures, but does not control. */
export const uncontrolledTraits = z.object({
  /** Set if the world has neither containers nor a WAN. It needs no Docker, and `Stack.connect` opens it. */
  hasNoContainers: z.literal(true).optional(),
  /**
   * Set if nothing can restore the system after a drill. The drill is then too costly to repeat, and a case cannot
   * follow one that has ended early.
   */
  cannotBeReset: z.literal(true).optional(),
  /**
   * Set if scripts and people cause the outages, which only their effect on clients can prove. A script or a manual step
   * then counts as a fault.
   */
  hasScriptedFaults: z.literal(true).optional(),
  /** Without containers, the hosts that receive the load, as `host` or `host:port`. */
  endpoints: z.array(z.string()).optional(),
  /** The parts of an HTTP workload that need `--allow-exec`, such as `login (POST to app.example)`. */
  changingRequests: z.array(z.string()).optional(),
  rateLimit: z
    .object({
      /** The most requests in any second, including probes, status checks and final reads. */
      maxRate: z.number(),
      /** The most operations per second of the planned load. */
      maxLoad: z.number(),
    })
    .optional(),
  /** A label for the test record, such as `production`. */
  environmentName: z.string().optional(),
})

export type StackTraits = Readonly<z.infer<typeof uncontrolledTraits>> & {
  /** Set if no region takes over automatically, so that an outage lasts until an operator's `failover` has ended. */
  readonly hasManualFailover?: true | undefined
  /**
   * Set if the region of a former primary stays out of service after its heal. Only a planned move brings it back, by
   * replacing its data with a snapshot of the survivor. That move pauses the database, and may take minutes.
   */
  readonly rebuildsFormerPrimary?: true | undefined
  /** Set if the app that serves after a move has no connection to the former primary. */
  readonly replacesConnections?: true | undefined
  /** The stores whose latest writes a failover is expected to lose. The first, if any, is the app's database. */
  readonly laggingStores?: readonly string[] | undefined
  /** Set if the stack copies or dumps data periodically: the time within which a write reaches the standby. */
  readonly backupWithinMs?: number | undefined
  /** Set if the standby gets its data from a backup, whose steps a recovery plan may state. */
  readonly restoresBackup?: true | undefined
  /** Set if each drill replaces the setup's data with that of a real backup. */
  readonly hasRealData?: true | undefined
  /** Set if the workload cannot be used on that data, which lacks its account. */
  readonly lacksAccount?: true | undefined
  /** Set if the drill's folder must have no text that comes from the app. */
  readonly withholdsText?: true | undefined
  /** By the name of a service, the standby that does its work after a failover. */
  readonly standbyServices?: Readonly<Record<string, string>> | undefined
}
