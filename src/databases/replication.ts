// The commands that make a replica of a database from a user's own image (contributing/decisions.md#a-second-region).
import type { DatabaseUrl } from '#schema/topology/database-url.ts'
import { EnvironmentError } from '#util/errors.ts'

/** The variable with the administrator's password, in each container that runs a script. */
export const passwordVariable = 'DB_ADMIN_PASSWORD'
/** The file with the options of `asReplica`, so that a restart keeps the server's role. Any user may empty it. */
export const replicaOptionsFile = '/etc/replica/options'

/**
 * A step of a recovery plan, which people read and edit. The script is for a POSIX `sh` in the server's container. It
 * has no `${...}`, because a runbook would take that for a parameter.
 */
export interface ServerCommand {
  readonly script: string
  /** Text that its output contains on success. */
  readonly output: string
}

/** An administrator's login without the password, which a script reads from `passwordVariable`. */
export interface Login {
  /** Empty for the database's default. */
  readonly user: string
  readonly port: number
  readonly database: string
  /** The name by which the other region reaches the server. */
  readonly host: string
  readonly hasPassword: boolean
}

export function loginOf({ user, password, hosts, path }: DatabaseUrl, host: string): Login {
  return { user, port: hosts[0]!.port, database: path, host, hasPassword: password !== '' }
}

/** Joins lines to a script that ends at the first failed command. */
export const scriptOf = (...lines: readonly string[]): string => ['set -e', ...lines].join('\n')

/** A command that prints `output` only after all its lines have succeeded. */
export function commandOf(lines: readonly string[], output: string): ServerCommand {
  return { script: scriptOf(...lines, `echo '${output}'`), output }
}

/** The line that gives a client program the password in its own variable. */
export function exportPassword({ hasPassword }: Login, variable: string): readonly string[] {
  return hasPassword ? [`export ${variable}="$${passwordVariable}"`] : []
}

/** The lines that end a script with a message unless `condition` succeeds. */
export function failUnless(condition: string, message: string): readonly string[] {
  return [`${condition} ||`, `  { echo '${message}' >&2; exit 1; }`]
}

/** The lines that wait about 5 minutes for a new server. If it does not start, the next command reports why. */
export function waitForServer(ping: string): readonly string[] {
  return ['# Wait for the new server.', `for try in $(seq 3000); do ${ping} && break; sleep 0.1; done`]
}

/** The lines that make a promotion last. */
export const clearReplicaOptions = ['# Do not start as a replica again.', `: >${replicaOptionsFile}`]

/** The container of a server, in which its own client programs run. */
export interface ReplicaServer {
  /** The server's URL, with the administrator's login and the port. */
  readonly url: DatabaseUrl
  /** The name by which the other region reaches the server. */
  readonly host: string
  /** Returns the trimmed standard output. @throws EnvironmentError with the program's message if it fails */
  readonly run: (argv: readonly string[], variables?: Readonly<Record<string, string>>) => Promise<string>
}

interface MissingRight {
  readonly account: string
  /** Continues a sentence about the account, as in `is not a superuser`. */
  readonly problem: string
  /** The user and the password of an administrator, as a URL in the topology would have them. */
  readonly login: string
  /** The server's own statement. */
  readonly detail: string
}

export function missingRightError(
  { url }: ReplicaServer,
  { account, problem, login, detail }: MissingRight,
): EnvironmentError {
  const store = url.hosts[0]!.host
  const example = `${url.scheme}://${login}@${store}${url.path === '' ? '' : `/${url.path}`}`
  return new EnvironmentError(
    `a second region needs an administrator of ${store}, but the account ${account} ${problem} (${detail}). Name one in dependencies.${store}.url, as in ${example}. The app can keep its own account`,
  )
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
  /** Verifies on the source that the URL's account could load a dump. @throws EnvironmentError */
  checkRights(source: ReplicaServer): Promise<void>
  /** A script that writes a consistent dump of the app's data on `login.host`. */
  script(login: Login, file: string): string
  /**
   * Waits for a new server, and loads a dump in place of the databases that the image has created. It fails at the
   * first SQL error.
   */
  restoration(login: Login, file: string): ServerCommand
}

export interface Replication {
  /** Returns why no safe replica can be made. @param description the image, the command and `NAME=value` lines */
  findObstacle(description: string): string | undefined
  readonly options?: ServerOptions
  /** Absent if a replica fetches all data itself. */
  readonly dataFolder?: DataFolder
  /**
   * The data folder, and the other paths that belong to the running server: logs of transactions, tablespaces, sockets
   * and lock files. An entry may be empty or relative. @throws EnvironmentError
   */
  listOwnPaths(server: ReplicaServer): Promise<readonly string[]>
  /** Enables the pattern `backup`. */
  readonly dumps?: Dumps
  /** Rejects until the server has started. */
  ping(server: ReplicaServer): Promise<unknown>
  /** Configures the source to accept replicas. It is safe to call more than once. @throws EnvironmentError */
  prepareSource(source: ReplicaServer): Promise<void>
  /** Starts asynchronous replication. The replica must remain one if it restarts. */
  follow(replica: ReplicaServer, source: ReplicaServer): Promise<void>
  /** Writes to the source's log without changing the app's data, and returns a position after that write. */
  mark(source: ReplicaServer): Promise<string>
  /** Rejects if the replication has failed, so that waiting is futile. */
  hasApplied(replica: ReplicaServer, position: string): Promise<boolean>
  /** Attempts a write, which must change none of the app's data if it succeeds. */
  refusesWrites(replica: ReplicaServer): Promise<boolean>
  /**
   * Whether the server replicates, or still has a source without doing so. Absent if a server that accepts writes can
   * have no source.
   */
  readLink?(server: ReplicaServer): Promise<'running' | 'stopped' | 'none'>
  /** The tables in any database whose rows no replica receives, under the names by which `accept.tables` lists them. */
  listUnloggedTables?(server: ReplicaServer): Promise<readonly string[]>
  /** Applies all that the replica has received, and then lets it accept writes, also after a restart. */
  promotion(login: Login): ServerCommand
  /** A script that saves the data of a running former primary, whose lost writes a failback would destroy. */
  salvage(login: Login, file: string): string
}
