// Everything that the core knows about a database. See "Adding a database" in contributing/extending.md.
import type { TableRows } from '#schema/load/key-tables.ts'
import type { ConnectionAttribute } from '#schema/journal/client-library.ts'
import type { Durability } from '#schema/faults/crash.ts'
import type { AdminAction, DemotionDoubts } from '#schema/faults/database-failover.ts'
import type { DatabaseHost, DatabaseUrl } from '#schema/topology/database-url.ts'
import type { Refusals } from '#schema/record/connections.ts'
import type { StoreSession } from '#schema/record/subscriptions.ts'
import type { WorkloadName } from '#schema/load/workload.ts'
import type { Attempt } from '#drivers/attempt.ts'
import type { Connector, DatabaseConnection, DatabaseDriver, DatabaseOptions, Discovery } from '#drivers/database.ts'
import type { ConfiguredDriver } from '#drivers/driver.ts'
import type { Connect, RunSettings } from '#drivers/guarded/connection.ts'
import type { ListContents } from './contents.ts'
import type { SpreadCounters } from './counters.ts'
import type { Replication } from './replication.ts'

/** The export `database` of a folder's database.ts. Every command loads it, so it imports client code only on demand. */
export interface Database {
  /** The product's name in messages, such as `MySQL`. */
  readonly label: string
  /**
   * The database's folder, relative to the source root. Its optional log-patterns.yaml explains outages
   * (docs/reference/diagnosis.md).
   */
  readonly folder: string
  /** The URL schemes. The first scheme addresses the servers directly, and its name identifies the database. */
  readonly schemes: readonly [Scheme, ...Scheme[]]
  /** A sentence about the part of a real client's work that the driver leaves out. */
  readonly notCovered?: string
  /** The schemes and aliases that imply TLS. */
  readonly tlsSchemes?: readonly string[]
  /** Whether a connection can fall back to plain text, as `sslmode=prefer` needs. */
  readonly negotiatesTls?: true
  /** @throws RangeError whose message quotes no value of the URL */
  checkUrl?(url: DatabaseUrl): void
  /**
   * Set if the client libraries keep extra connections that only monitor the server. No request uses such a connection,
   * so its long timeout does not delay the app.
   */
  readonly hasMonitorConnections?: true
  /**
   * The supported workloads (default: only `set`). To support the workloads that the databases share, the connection
   * must implement `items`.
   */
  readonly workloads?: readonly WorkloadName[]
  /** The values of `load.consistency`, starting with the default. A `serializable` read goes to the nearest server. */
  readonly consistencyLevels?: readonly string[]
  readonly service: ServicePatterns
  readonly init?: DraftHints
  readonly administrator?: Administrator
  /**
   * A shell script for the server's container, which succeeds only if the server holds no data. A snapshot then loses
   * nothing, even if the server writes no file.
   */
  readonly isEmptyScript?: string
  loadDriver(): Promise<UrlDriver>
  /** Enables the comparison of a server's data before and after a move or a restore. */
  loadContents?(): Promise<ListContents>
  /** Lets a recording tell the IDs of different tables apart. */
  loadCounters?(): Promise<SpreadCounters>
  /** Enables the fault `database-failover`. */
  readonly failover?: EmulatedFailover
  /** Enables a replica in a generated second region. */
  readonly replication?: Replication
  /** Enables `watch` and drills on a real environment. */
  readonly guarded?: GuardedSupport
}

export interface Scheme {
  readonly name: string
  readonly port: number
  /** Other spellings, such as `postgresql`. */
  readonly aliases?: RegExp
  /** The URL's hosts store no data and only name the primary, like Redis Sentinels. */
  readonly namesMonitors?: true
  /** The driver also connects to servers that the hosts name, to which the user must consent. */
  readonly discoversServers?: true
}

/** Recognizes the servers in a compose file. */
export interface ServicePatterns {
  /** Matches a service's name, program or image, in lower case. */
  readonly image: RegExp
  /** Matches the command and variables, and takes precedence over `image`. */
  readonly command?: RegExp
  /** Matches the health check, as a last resort. */
  readonly healthCheck?: RegExp
  /** Matches the image or the configuration of a server in a sharded cluster, which has a primary for each shard. */
  shard?: RegExp
  /**
   * The product's usual role in an app that has several stores. `init` drills the store whose role comes first in this
   * list.
   */
  readonly purpose: 'database' | 'cache' | 'broker' | 'coordinator'
  /**
   * Set if firedrill should assume that this product's servers are the cluster under test when the topology specifies
   * neither `members` nor a database URL.
   */
  readonly isPresumedMember?: true
}

/** Lets firedrill set the password of `init.defaultUser` in its own copy of a server. */
export interface Administrator {
  /**
   * Whether the password of `init.defaultUser` is random or not set, so that firedrill cannot log in.
   * @param description the image, the command and `NAME=value` lines
   */
  isLocked(description: string): boolean
  /** The variables with which the common images set the password at their first start. */
  variablesFor(password: string): Readonly<Record<string, string>>
}

/** How `init` derives a topology. Patterns match a server's command, `NAME=value` lines and configuration files. */
export interface DraftHints {
  /** The server's environment variables, in order of preference. */
  readonly variables?: { readonly [Part in 'user' | 'password' | 'database']?: readonly string[] }
  readonly defaultUser?: string
  /** The administrator of a well-known image that replaces `defaultUser`. */
  readonly userOfImage?: (image: string) => string | undefined
  /** The variables with the password of `defaultUser`, in images whose `user` is no administrator. */
  readonly adminPassword?: readonly string[]
  readonly defaultDatabase?: string
  /** Captures the password from a command-line option or a configuration file. */
  readonly passwordOption?: RegExp
  /** Matches a configuration that allows logins without a password. Omit it if the server needs none by default. */
  readonly noPassword?: RegExp
  /** Captures the port. */
  readonly port?: RegExp
  /** The customary ports on which a proxy leads to the primary. */
  readonly proxyPorts?: readonly number[]
  /** A suggestion for the topology's `primary`. */
  readonly primary?: string
  /** Matches each setting in which the servers of independent clusters differ. It needs the flag `g`. */
  readonly clusterName?: RegExp
  /** Matches the names, images or settings of a cluster that can promote a replica. If absent, every cluster can. */
  readonly promoter?: RegExp
  /** Matches a cluster in which every member accepts writes. */
  readonly multiPrimary?: RegExp
  /** Matches a cluster that the driver does not support. */
  readonly unsupported?: RegExp
  /** Set if an election needs a majority of the servers. */
  readonly hasQuorum?: true
  /** Set if a member may be an arbiter, which votes but stores no data. The compose file does not show which it is. */
  readonly hasArbiters?: true
}

export interface UrlDriver {
  /**
   * Returns a connection to one server, which is not open yet. Its `status` is the role probe.
   * @param poolSize the limit of sockets to that server, for a library that has its own pool
   */
  connect(url: DatabaseUrl, address: DatabaseHost, poolSize: number): DatabaseConnection
  /** The most connections that `connect` should make to a server. Default: `poolSize`. */
  readonly connections?: number
  /** Runs once, before the first connection. @throws EnvironmentError */
  prepareUrl?(url: DatabaseUrl): Promise<DatabaseUrl>
  /** Finds the servers. Default: the URL's hosts. */
  discover?(url: DatabaseUrl, connector: Connector): Discovery
  /** Searches every table for a text, so that a drill can verify each table that contains the keys it has written. */
  readonly findRows?: FindRows
  /**
   * Returns a cheaper `findRows` for keys that are written after this call. It is given a new connection each time,
   * possibly to another server. @throws if the server cannot show what changes
   */
  readonly trackRows?: (select: Select) => Promise<FindRows>
  /**
   * Reads the server's statistics, without reading any table. Each row is `NUMBER TABLE`. Only the change of a number
   * on the same running server has a meaning: it is about the number of rows that the table has gained.
   */
  readonly rowCountsQuery?: string
  /** Lists the server's other databases, if `findRows` cannot see them. An app may create its own. */
  readonly otherDatabasesQuery?: string
  /** Builds a driver with additional operations on top of the standard driver that `open` returns. */
  extend?(url: DatabaseUrl, options: DatabaseOptions, open: OpenDatabase): Promise<ConfiguredDriver>
}

/** Runs a `verify.query`, and returns its first column. An error names `table`. */
export type Select = (query: string, table?: string) => Promise<readonly string[]>

export interface RowSearch {
  readonly select: Select
  /** The key prefixes to search for. They consist of lowercase letters and digits, and match case-insensitively. */
  readonly prefixes: readonly string[]
  readonly isWanted: (table: string) => boolean
  /** Whether to count the rows of this table that refer to a found row by a foreign key. */
  readonly isChildWanted: (table: string) => boolean
}

export type FindRows = (search: RowSearch) => Promise<readonly FoundRows[]>

export const columnSeparator = '\x1F'

/**
 * The rows of a table that refer to the found rows by one foreign key. It omits those that contain a prefix themselves,
 * because they belong to their own key, which may be that of the next write.
 */
export interface ChildRows {
  readonly table: string
  /** For each found row, the number of rows that refer to it. */
  readonly counts: readonly number[]
}

export interface FoundRows {
  readonly table: string
  /** If present, each text consists of these columns, with `columnSeparator` between them. */
  readonly columns?: readonly string[]
  /** The text of each row that contains one of the prefixes. */
  readonly texts: readonly string[]
  readonly children?: readonly ChildRows[] | undefined
  /** True if the rows have a time to live. */
  readonly expires?: boolean
  readonly type?: TableRows['type']
}

export type OpenDatabase = (url: DatabaseUrl, options: DatabaseOptions) => Promise<DatabaseDriver>

/** See contributing/fault-injection.md#emulated-database-failover. */
export interface EmulatedFailover {
  /** Returns a session that is not open yet. */
  connect(url: DatabaseUrl, address: DatabaseHost): Promise<FailoverSession>
  /**
   * The file name of a proxy through which all connections to the server pass. The program is in `folder`, as bundled
   * in the image `node`, and takes the server's port as its argument.
   */
  readonly relay?: string
  /** Matches the server's error if it has no free connection. */
  readonly connectionLimitError: RegExp
  /**
   * How a real primary becomes a standby. With `restart`, its client sessions end, and `FailoverSession` must implement
   * `startStandby`. With `in-place`, they stay open, and it must implement `demote` and `promote`.
   */
  readonly demotion: 'restart' | 'in-place'
  /**
   * Set if a transaction can stay open after it has written, as in SQL. The session must then have `listTransactions`.
   */
  readonly hasOpenTransactions?: true
  /** Set if a client usually sends all requests over one connection, instead of a pool. */
  readonly isMultiplexed?: true
  /** Returns advice for an error message from the failover session. It does not cover missing privileges. */
  advise?(problem: string): string | undefined
}

/** The administrative steps of an emulated failover. A database omits the actions that it does not need. */
type AdminActions = { readonly [Action in AdminAction]?: (attempt: Attempt) => Promise<unknown> }

export interface FailoverSession extends AdminActions {
  readonly link: DatabaseConnection
  /** Tests whether the server accepts writes, without changing any of the app's data. */
  canWrite(attempt: Attempt): Promise<boolean>
  /** Delays the reply to every commit, until `release` has run and this session has ended. */
  holdCommits(attempt: Attempt): Promise<CommitGate>
  /**
   * Lists the open transactions that have written and are now idle. Defined only if the database has such transactions.
   */
  listTransactions?(attempt: Attempt): Promise<readonly OpenTransaction[]>
  /** The names that the connected clients have reported for their libraries or themselves. */
  readAttributes(attempt: Attempt): Promise<readonly ConnectionAttribute[]>
  /** Lists the clients' sessions, and marks those that wait for messages. Defined if the server shows that. */
  listSessions?(attempt: Attempt): Promise<readonly StoreSession[]>
  /**
   * Reports how the emulated demotion may have differed from a real one since `demote`. Omitted if it cannot differ.
   */
  readDemotionDoubts?(attempt: Attempt): Promise<DemotionDoubts>
  /** Counts the writes that were refused since `demote`. Omitted if the database cannot count them. */
  countRefusals?(attempt: Attempt): Promise<Refusals>
  /** Reads the settings with which the server loses acknowledged writes when it is killed. */
  readDurability(attempt: Attempt): Promise<Durability>
  /** Discards the state that a promoted standby lacks. Returns the names of the tables that it emptied. */
  loseVolatileState(attempt: Attempt): Promise<readonly string[]>
}

export interface CommitGate {
  list(): Promise<readonly ClientSession[]>
  /** Releases at least the commits that the last call of `list` returned. Later commits are held again. */
  pass(): Promise<unknown>
}

/** The client's end of a TCP connection to the server. */
export interface ClientSession {
  readonly address: string
  readonly port: number
  /** The commits that wait at the gate. Only a client that pipelines has more than one. */
  readonly commits: number
  /** True if the waiting commit ends a transaction of several statements. */
  readonly endsTransaction?: boolean
}

export interface OpenTransaction {
  readonly address: string
  readonly port: number
  readonly id: string
  /** A text that changes with each statement. */
  readonly statement: string
}

export interface GuardedSupport {
  load(): Promise<GuardedDriver>
  /** The environment variables of the product's own clients. */
  readonly variables?: {
    /** The variable that supplies the password if the URL has none. */
    readonly password: string
    /** The variable for the TLS mode. Setting it is an error unless the URL also configures TLS. */
    readonly tlsMode: string
    /** The variables whose values the client library sends to the server. */
    readonly sent: readonly string[]
  }
}

export interface GuardedDriver {
  /** Returns a function like `UrlDriver.connect`, which creates all connections of one run. @throws EnvironmentError */
  connector(url: DatabaseUrl, settings: RunSettings, poolSize: number): Connect
  /**
   * Returns the statements that `watch --print-setup` prints. After an administrator has run them, the URL's account
   * needs no privilege to create or drop anything. They are built without connecting, because that account may have no
   * privileges yet.
   * @throws RangeError if the URL lacks a name that the statements need
   */
  setupStatements(url: DatabaseUrl): readonly string[]
}
