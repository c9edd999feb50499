// A thin Postgres client with query timeouts, which also detects commits that replication did not confirm.
import { Client, type ClientConfig, type QueryResult } from 'pg'

export type ConnectionTarget = {
  /** A host name, or the folder of a Unix socket. */
  host: string
  port: number
  user: string
  password?: string
  database: string
  applicationName: string
  connectTimeoutMs: number
}

function settings(target: ConnectionTarget): ClientConfig {
  return {
    host: target.host,
    port: target.port,
    user: target.user,
    ...(target.password === undefined ? {} : { password: target.password }),
    database: target.database,
    application_name: target.applicationName,
    connectionTimeoutMillis: target.connectTimeoutMs,
    keepAlive: true,
  }
}

/** The query timed out and its session was closed. The statement may or may not have taken effect. */
export class QueryTimeout extends Error {
  constructor(timeoutMs: number) {
    super(`Postgres did not respond within ${timeoutMs} ms`)
    this.name = 'QueryTimeout'
  }
}

/**
 * Detects the warning that a commit stopped waiting for synchronous replication, for example after a cancellation.
 * Postgres then reports success although no standby has confirmed the commit.
 */
export function isUnconfirmed(notice: { code?: string | undefined; routine?: string | undefined }): boolean {
  return notice.code === '01000' && notice.routine === 'SyncRepWaitForLSN'
}

const statementNames = new Map<string, string>()

/** Statements with values are prepared once in each session: planning them again would cost more than running them. */
function statementName(text: string): string {
  const name = statementNames.get(text) ?? `s${statementNames.size + 1}`
  statementNames.set(text, name)
  return name
}

/** Marks a single, frequent statement without parameters to be prepared too. Returns `text`, for `Session.query`. */
export function preparedStatement(text: string): string {
  statementName(text)
  return text
}

export type QueryResponse = { rows: Readonly<Record<string, unknown>>[]; unconfirmed: boolean }

/** One connection. Statements run one after another. */
export class Session {
  readonly #client: Client
  #unconfirmed = false
  #isOpen = true

  private constructor(client: Client) {
    this.#client = client
    client.on('notice', (notice) => {
      if (isUnconfirmed(notice)) this.#unconfirmed = true
    })
    client.on('end', () => (this.#isOpen = false))
    // A running query rejects with the error, so it need not be reported here.
    client.on('error', () => (this.#isOpen = false))
  }

  /** @throws Error if the connection fails or times out */
  static async open(target: ConnectionTarget): Promise<Session> {
    const client = new Client(settings(target))
    const session = new Session(client)
    try {
      await client.connect()
    } catch (error) {
      session.close()
      throw error
    }
    return session
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  /**
   * @param timeoutMs by default there is no timeout
   * @throws QueryTimeout after `timeoutMs`; pg.DatabaseError; any other Error if the connection broke
   */
  async query(text: string, values: readonly unknown[] = [], timeoutMs?: number): Promise<QueryResponse> {
    this.#unconfirmed = false
    const running =
      values.length === 0 && !statementNames.has(text)
        ? this.#client.query(text)
        : this.#client.query({ name: statementName(text), text, values: [...values] })
    if (timeoutMs === undefined) return this.#answer(await running)
    const { promise: expired, reject } = Promise.withResolvers<never>()
    const timer = setTimeout(() => {
      this.close()
      reject(new QueryTimeout(timeoutMs))
    }, timeoutMs)
    try {
      return this.#answer(await Promise.race([running, expired]))
    } finally {
      clearTimeout(timer)
      running.catch(() => undefined)
    }
  }

  #answer(result: QueryResult<Record<string, unknown>> | QueryResult<Record<string, unknown>>[]): QueryResponse {
    const last = Array.isArray(result) ? result.at(-1) : result
    return { rows: last?.rows ?? [], unconfirmed: this.#unconfirmed }
  }

  /** Closes immediately, even during a query. */
  close(): void {
    this.#isOpen = false
    this.#client.end().catch(() => undefined)
    // `end` waits for the server, which may be hung.
    this.#client.connection.stream.destroy()
  }
}
