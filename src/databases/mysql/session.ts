// Runs statements with the client program in a server's container, and reads its tab-separated output.
import { EnvironmentError } from '#util/errors.ts'
import { bySection, headingMark, type ListedServer, type OnLine, readLines, type ServerProgram } from '../contents.ts'
import { loginOf, passwordVariable, scriptOf } from '../replication.ts'
import { defineClient } from './replication.ts'

export interface Query {
  readonly text: string
  /** Is called before the query's first row, and returns the reader of its rows. */
  readonly begin: () => OnLine
}

/** With these settings, a value has the same text on a server with other defaults, and no limit ends a long scan. */
const settings = `SET autocommit = 1, sql_mode = '', time_zone = '+00:00', character_set_results = binary,
  sql_quote_show_create = 1, sql_select_limit = 18446744073709551615, lock_wait_timeout = 60, net_write_timeout = 3600
  /*M! , max_statement_time = 0 */ /*!80017 , max_execution_time = 0, print_identified_with_as_hex = 1 */`
const clientOptions = '--batch --quick --skip-column-names --skip-reconnect --connect-timeout=5 --max-allowed-packet=1G'
/** The statements are arguments of a program, whose total size is limited. */
const queriesPerProgram = 200
const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', 0: '\0' }

const splitFields = (line: string): readonly string[] =>
  line.split('\t').map((field) => field.replaceAll(/\\(.)/g, (_escape, letter: string) => escapes[letter] ?? letter))

/** A query whose rows are text. */
export function queryOf(text: string, onRow: (fields: readonly string[]) => void): Query {
  return { text, begin: () => (bytes, start, end) => onRow(splitFields(bytes.toString('utf8', start, end))) }
}

/** @throws EnvironmentError unless the grants of the session let it see every table, view, trigger and event */
function requirePrivileges(grants: readonly string[], account: string): void {
  const held = grants.flatMap((grant) => /^GRANT (.*?) ON \*\.\* TO /.exec(grant)?.[1]?.split(', ') ?? [])
  const needed = ['SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT']
  const hasAll = held.includes('ALL PRIVILEGES') || needed.every((privilege) => held.includes(privilege))
  // MySQL can revoke a global privilege for one database.
  if (hasAll && !grants.some((grant) => grant.startsWith('REVOKE '))) return
  throw new EnvironmentError(
    `the server hides objects from the account ${account}, which needs ${needed.join(', ')} on *.*. Name an administrator in the store's URL`,
  )
}

export class Session {
  readonly #server: ListedServer
  readonly #host: string

  private constructor(server: ListedServer, host: string) {
    this.#server = server
    this.#host = host
  }

  /** The accounts for 127.0.0.1 may differ from those for other hosts, so it also tries the container's own name. */
  static async open(server: ListedServer): Promise<Session> {
    return new Session(server, '127.0.0.1').#verified().catch(async (error: unknown) => {
      const [hostname = ''] = await readLines(server, { argv: ['cat', '/proc/sys/kernel/hostname'], variables: {} })
      // The first error is the more useful one, because the name may not even resolve.
      return new Session(server, hostname).#verified().catch(() => Promise.reject(error as Error))
    })
  }

  async run(queries: readonly Query[]): Promise<void> {
    const onLine = bySection((index) => queries[Number(index)]?.begin())
    const statements = queries.map(({ text }, index) => `SELECT '${headingMark}${index}'; ${text}`)
    for (let from = 0; from < statements.length; from += queriesPerProgram)
      await this.#server.stream(this.#programFor(statements.slice(from, from + queriesPerProgram)), onLine)
  }

  async #verified(): Promise<Session> {
    const grants = await readLines(this.#server, this.#programFor(['SHOW GRANTS']))
    requirePrivileges(grants, this.#server.url.user || 'root')
    return this
  }

  #programFor(statements: readonly string[]): ServerProgram {
    const { url } = this.#server
    const script = scriptOf(
      ...defineClient(loginOf(url, this.#host)),
      // Newer clients of MariaDB print the failed statement before the error.
      '$client --help | grep -q print-query-on-error && quiet=--skip-print-query-on-error',
      String.raw`printf '%s;\n' "$@" | sql $quiet --default-character-set=utf8mb4 ${clientOptions}`,
    )
    return {
      argv: ['sh', '-c', script, 'sh', settings, ...statements],
      variables: { [passwordVariable]: url.password },
    }
  }
}
