// The commands that make a replica of a database from a user's own image (contributing/decisions.md#a-second-region).
import type { DatabaseUrl } from '#schema/topology/database-url.ts'

/** The container of a server, in which its own client programs run. */
export interface ReplicaServer {
  /** The server's URL, with the administrator's login and the port. */
  readonly url: DatabaseUrl
  /** The name by which the other region reaches the server. */
  readonly host: string
  /** Returns the trimmed standard output. @throws EnvironmentError with the program's message if it fails */
  readonly run: (argv: readonly string[], variables?: Readonly<Record<string, string>>) => Promise<string>
}

/** A replica begins as a copy of its source's data folder, which is made while the source is paused. */
export interface DataFolder {
  /** The folder's path in the official image. It gets a volume if it has none. */
  readonly defaultPath: string
  find(server: ReplicaServer): Promise<string>
  /** A script for `sh`, which runs in the copy before its server starts. */
  readonly markAsReplica: string
}

/** The options that are appended to the server's command line. */
export interface ServerOptions {
  /** Matches the name of the server's program. */
  readonly program: RegExp
  /** The options that the server gets at every start, in any role. @param serverId differs between the regions */
  always(url: DatabaseUrl, serverId: number): readonly string[]
  /** The options at each start until the replica's promotion. They contain no spaces. */
  asReplica(source: ReplicaServer): readonly string[]
}

export interface Dumps {
  /** A script for `sh` that prints a consistent dump of the app's data on `host`. */
  script(url: DatabaseUrl, host: string): string
  /** The variables of that script. */
  variables(url: DatabaseUrl): Readonly<Record<string, string>>
  /** Loads a dump into a new server. */
  restore(server: ReplicaServer, file: string): Promise<void>
}

export interface Replication {
  /** Returns why no safe replica can be made. @param description the image, the command and `NAME=value` lines */
  findObstacle(description: string): string | undefined
  readonly options?: ServerOptions
  /** Absent if a replica fetches all data itself. */
  readonly dataFolder?: DataFolder
  /** Enables the pattern `backup`. */
  readonly dumps?: Dumps
  /** Rejects until the server has started. */
  ping(server: ReplicaServer): Promise<unknown>
  /** Configures the source to accept replicas. It is safe to call more than once. */
  prepareSource(source: ReplicaServer): Promise<void>
  /** Starts asynchronous replication. The replica must remain one if it restarts. */
  follow(replica: ReplicaServer, source: ReplicaServer): Promise<void>
  /** Writes to the source's log without changing the app's data, and returns a position after that write. */
  mark(source: ReplicaServer): Promise<string>
  /** Rejects if the replication has failed, so that waiting is futile. */
  hasApplied(replica: ReplicaServer, position: string): Promise<boolean>
  /** Attempts a write, which must change none of the app's data if it succeeds. */
  refusesWrites(replica: ReplicaServer): Promise<boolean>
  /** The tables whose rows no replica receives. */
  listUnloggedTables?(server: ReplicaServer): Promise<readonly string[]>
  /** Applies all that the replica has received, and then lets it accept writes. */
  promote(replica: ReplicaServer): Promise<void>
}
