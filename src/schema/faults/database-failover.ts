// The emulated failover of a managed database (contributing/fault-injection.md#emulated-database-failover).
import { z } from 'zod'

export const failoverModes = ['reset', 'silent', 'read-only', 'new-address'] as const
export type FailoverMode = (typeof failoverModes)[number]

/** How the cloud provider that the topology names for a store affects one case. */
export const providerChoice = z.object({
  label: z.string(),
  /** Whether the case runs by default for this provider. The user's own selection of cases overrides this. */
  selects: z.boolean(),
  /**
   * The downtime that the provider documents, and the downtime that the drill used. They differ if the user has set it.
   */
  downtime: z.object({ documentedMs: z.number(), usedMs: z.number() }).optional(),
})
export type ProviderChoice = z.infer<typeof providerChoice>

/** The TCP connections from services and driver commands to the database's port, when the failover began. */
const poolState = z.object({
  /** The connections that were open for longer than one request. */
  open: z.number(),
  /** Of the open connections, those that had just carried a request. */
  used: z.number(),
  /** The open pooled connections that had no pending request at the instant when the server closed them. */
  spare: z.number().optional(),
})

/**
 * The reply to POST /stores/SERVICE/demotion-doubts. It lists the ways in which the emulated demotion of the primary
 * differed from a real one, which make the result doubtful.
 */
export const demotionDoubts = z.object({
  /** An account that sent writes, and whose privileges let it write to a read-only server. */
  exemptAccount: z.string().optional(),
  /** Set if an app asked the demoted server for its role, and was wrongly told that it is a primary. */
  hasUntrueRole: z.boolean().optional(),
})
export type DemotionDoubts = z.infer<typeof demotionDoubts>

const failedDependency = z.object({
  service: z.string(),
  port: z.number(),
  isOptional: z.boolean(),
  /** Set if the dependency keeps the app's data, so that a read or a check that succeeds without it proves little. */
  isDatabase: z.boolean().optional(),
  /** Set if the dependency is a database and the app's only required dependency, so the workload certainly uses it. */
  isSole: z.boolean().optional(),
  /** Set if the store's clients keep connections that only watch the server, and that look like those of a pool. */
  hasMonitorConnections: z.literal(true).optional(),
})
export type FailedDependency = z.infer<typeof failedDependency>
type OfDependency = Readonly<{ store?: FailedDependency | undefined }>

/**
 * Whether a fault affects a database. A fault without `store` targets a cluster or a whole region, which counts as
 * affecting a database.
 */
export const isOfDatabase = ({ store }: OfDependency): boolean => store === undefined || store.isDatabase === true
export const isOfSoleDatabase = ({ store }: OfDependency): boolean => store === undefined || store.isSole === true

/** The name of a fault's store in messages. */
export function nameOfStore(fault: OfDependency): string {
  return isOfSoleDatabase(fault) ? 'the database' : fault.store!.service
}

/** The fields that `database-failover` adds to its fault record once it is proven. */
export const failoverEvidence = z.object({
  mode: z.enum(failoverModes).optional(),
  store: failedDependency.optional(),
  /** From `lastNs` to this time, the database was certainly down. In the mode `read-only`, it could still be read. */
  databaseDownUntilNs: z.string().optional(),
  /**
   * The number of commits whose replies firedrill dropped before it broke the connections. Breaking them may by chance
   * leave further commits in doubt.
   */
  commitsInDoubt: z.number().optional(),
  /** The server's error, if firedrill could not make it delay commits, which is necessary to drop their replies. */
  commitGateError: z.string().optional(),
  /** The transactions that had written, and were stopped between two statements. Absent if they were not counted. */
  transactionsCut: z.number().optional(),
  /** The tables whose rows do not survive a failover. */
  emptiedTables: z.array(z.string()).optional(),
  /** In the mode `read-only`, the apps' connections to the demoted server at the end of the downtime. */
  demotedConnections: z.number().optional(),
  /** Set if the store's clients usually send all requests over one connection, instead of a pool. */
  isMultiplexed: z.literal(true).optional(),
  demotionDoubts: demotionDoubts.optional(),
  pool: poolState.optional(),
})

/** Whether all of a drill's failovers and crashes are those of optional stores. */
export function isOfOptionalStores({
  faults,
}: {
  readonly faults: readonly (z.infer<typeof failoverEvidence> & { readonly crash?: object | undefined })[]
}): boolean {
  const failovers = faults.filter(({ mode, crash }) => (mode ?? crash) !== undefined)
  return failovers.length > 0 && failovers.every(({ store }) => store?.isOptional)
}

/**
 * A drill of a dependency waits this long before it starts the load, to observe the background traffic that the
 * workload does not cause. The wait is skipped if the dependency is a database and the only required one.
 */
export const idleBeforeLoadMs = 3100

/** The ports in a store's pod. Connections to `admin` reach the database even during a failover. */
export const failoverPorts = { admin: 9005, relay: 9006, standby: 9008 } as const

/**
 * POST /stores/SERVICE/admin of a load client. The actions are:
 * - `release` lets blocked commits complete.
 * - `disconnect` ends the open sessions.
 * - `flush` empties a cache.
 * - In the mode `read-only`, `check` tests the privileges, `startStandby` starts a copy of the server, `demote` makes
 *   all sessions read-only, `promote` lets new sessions write, and `restore` undoes the last three.
 */
export const adminRequest = z.object({
  action: z.enum(['release', 'disconnect', 'check', 'startStandby', 'demote', 'promote', 'restore', 'flush']),
  timeoutMs: z.number(),
})
export type AdminAction = z.infer<typeof adminRequest>['action']
/**
 * The reply to POST /stores/SERVICE/admin and the other administrative routes, if the server did not execute a
 * statement.
 */
export const adminProblem = z.object({ problem: z.string(), account: z.string().optional() })

/** POST /stores/SERVICE/lose-volatile-state. */
export const volatileState = z.object({ emptiedTables: z.array(z.string()) })

/** POST /stores/SERVICE/drop-replies. */
export const dropRequest = z.object({
  /** Whether each client must keep most of its connections. */
  keepsIdle: z.boolean(),
  /**
   * Whether a database client that uses transactions must keep one working connection, and thus one unblocked worker,
   * so that `cutTransactions` can interrupt a transaction afterwards.
   */
  keepsWorker: z.boolean(),
  /** How many commits of each database client succeed normally before its first reply is dropped, from 0 to 2. */
  firstSkip: z.number(),
})
export type DropRequest = z.infer<typeof dropRequest>
export const droppedReplies = z.object({
  commits: z.number(),
  /** The client ports of the connections that lost a reply. */
  mutedPorts: z.array(z.number()),
  /** The time from the start of the request during which no commit had arrived yet. */
  quietMs: z.number(),
})
export type DroppedReplies = z.infer<typeof droppedReplies>

/** POST /stores/SERVICE/cut-transactions. `patienceMs` is added to the timeout of the writes that this route sends. */
export const cutRequest = z.object({ patienceMs: z.number() })
export const cutTransactionsReply = z.object({ transactions: z.number(), mutedPorts: z.array(z.number()) })
export type CutTransactions = z.infer<typeof cutTransactionsReply>

/**
 * POST /stores/SERVICE/probe tests whether a connection can write. `canary` opens a connection and keeps it, `old`
 * tests that kept connection, `old-address` opens a new one to the same IP address, and `new` connects by host name.
 */
export const probeRequest = z.object({
  connection: z.enum(['canary', 'old', 'old-address', 'new']),
  timeoutMs: z.number(),
})
export type ProbedConnection = z.infer<typeof probeRequest>['connection']
export const probeReply = z.object({
  state: z.enum(['writable', 'read-only', 'silent', 'closed', 'over the limit']),
  error: z.string().optional(),
})
export type ProbeReply = z.infer<typeof probeReply>
