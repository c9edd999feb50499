// The Postgres process under the agent: starts it, always as a standby; stops it; tells at once when it ends.
import { spawn, execFileSync, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { rm, writeFile } from 'node:fs/promises'
import { Session, type Target } from '#runtime/postgres.ts'
import type { Log } from '#runtime/log.ts'
import type { ServerState } from './core/node-commands.ts'
import { type Cluster, paths } from './paths.ts'
import { killPostgres, niceArguments, postgresProcesses, sendSignal } from './processes.ts'
import { pause } from './waits.ts'

export type Account = { uid: number; gid: number }

/** The numeric ids of user postgres, who runs whatever belongs to Postgres. */
export function postgresAccount(): Account {
  const id = (flag: string): number => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }))
  return { uid: id('-u'), gid: id('-g') }
}

/** Access over the Unix socket. */
export function localTarget({ port }: Cluster, applicationName: string): Target {
  return { host: paths.sockets, port, user: 'agent', database: 'firedrill', connectTimeoutMs: 2000, applicationName }
}

/**
 * Postgres tells its processes once to end. One that takes a connection after that, over which nothing was said yet (peers open some
 * ahead), would keep it from ending for seconds: so all that is left is told again.
 */
async function quit(cluster: Cluster, hasEnded: (withinMs: number) => Promise<boolean>): Promise<boolean> {
  const deadline = performance.now() + 500
  while (performance.now() < deadline) {
    if (await hasEnded(20)) return true
    for (const pid of postgresProcesses(cluster)) sendSignal(pid, 'SIGQUIT')
  }
  return false
}

export class PostgresServer {
  readonly account = postgresAccount()
  readonly #cluster: Cluster
  readonly #log: Log
  readonly #clock: Readonly<Record<string, string>>
  readonly #changed: () => void
  #child: ChildProcess | null = null
  #state: ServerState = 'stopped'
  #stopping = false

  /** @param changed called at once after each change of state */
  constructor(cluster: Cluster, log: Log, clock: Readonly<Record<string, string>>, changed: () => void) {
    this.#cluster = cluster
    this.#log = log
    this.#clock = clock
    this.#changed = changed
  }

  get state(): ServerState {
    return this.#state
  }

  #become(state: ServerState): void {
    if (this.#state === state) return
    this.#state = state
    this.#changed()
  }

  /** Starts Postgres as a standby. Settings must have been written. Returns once the process runs; `ready` waits for more. */
  async start(): Promise<void> {
    if (this.#child !== null) throw new Error('expected Postgres to be stopped, saw it running')
    const { data, config, port, services } = this.#cluster
    await killPostgres(this.#cluster, 10_000)
    // After a restart of the host its number may be that of another cluster's process, and Postgres would not start.
    await rm(`${paths.sockets}/.s.PGSQL.${port}.lock`, { force: true })
    await rm(`${data}/postmaster.pid`, { force: true })
    await rm(`${data}/recovery.signal`, { force: true })
    await writeFile(`${data}/standby.signal`, '', { mode: 0o600 })
    const child = spawn('nice', niceArguments('server', 'postgres', [`--config-file=${config}`]), {
      ...this.account,
      cwd: data,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { PGSERVICEFILE: services, LC_ALL: 'C.UTF-8', PATH: '/usr/bin:/bin', ...this.#clock },
    })
    this.#child = child
    this.#stopping = false
    this.#become('starting')
    const ended = (what: string): void => {
      if (this.#child !== child) return
      this.#child = null
      if (this.#stopping) return this.#become('stopped')
      this.#log.error(
        { what },
        'Postgres ended without having been told to; it stays down until a controller gives an order',
      )
      this.#become('crashed')
    }
    child.once('exit', (code, signal) => ended(signal === null ? `exit code ${code}` : `signal ${signal}`))
    child.once('error', (error) => ended(error.message))
  }

  /**
   * A session, as soon as Postgres gives one: a standby does once it has reached consistency.
   * @param isHopeless whether WAL that it needs for that is gone
   * @throws Error if Postgres ends meanwhile, `signal` is aborted, or it is hopeless
   */
  async ready(isHopeless: () => boolean, signal: AbortSignal): Promise<Session> {
    for (;;) {
      signal.throwIfAborted()
      if (isHopeless()) throw new Error('expected Postgres to get consistent, saw its source without the WAL for it')
      if (this.#child === null) throw new Error('expected Postgres to come up, saw it end; its log has the reason')
      try {
        const session = await Session.open(localTarget(this.#cluster, 'agent'))
        if (this.#child !== null) this.#become('up')
        return session
      } catch {
        await pause(20)
      }
    }
  }

  /** Makes Postgres read its settings again. It returns early: who needs the effect must see it. */
  reload(): void {
    if (this.#child?.pid !== undefined) sendSignal(this.#child.pid, 'SIGHUP')
  }

  /** `immediate`: no goodbye to anybody, as a fence must be; `fast`: a clean end. Returns once nothing of it lives. */
  async stop(how: 'immediate' | 'fast'): Promise<void> {
    const child = this.#child
    if (child !== null && child.pid !== undefined) {
      this.#stopping = true
      const exit = once(child, 'exit')
      sendSignal(child.pid, how === 'immediate' ? 'SIGQUIT' : 'SIGINT')
      const hasEnded = (withinMs: number): Promise<boolean> =>
        Promise.race([exit.then(() => true), pause(withinMs).then(() => false)])
      if (!(how === 'immediate' ? await quit(this.#cluster, hasEnded) : await hasEnded(10_000))) {
        this.#log.warn({ how }, 'Postgres did not end in time and is killed')
        await killPostgres(this.#cluster, 10_000)
        await exit
      }
    }
    await killPostgres(this.#cluster, 10_000)
    this.#become('stopped')
  }
}
