// The interface through which a database makes its counters of IDs differ.
import type { ReplicaServer } from './replication.ts'

/** It exceeds the number of items that the trials of a recording create. */
export const counterDistance = 1000

/**
 * Advances each counter by another multiple of `counterDistance`, so that the IDs of two tables are no longer equal by
 * chance. Use it only on data that will be discarded. @throws EnvironmentError
 */
export type SpreadCounters = (server: ReplicaServer) => Promise<void>
