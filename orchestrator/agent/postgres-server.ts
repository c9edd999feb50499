// Supervises the Postgres process. Always starts it as a standby, and reports state changes immediately.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { type ConnectionTarget, Session } from '#services/shared/clients/postgres.ts'
import type { Log } from '#util/log.ts'
import { pause, pollFor } from '#util/wait.ts'
import type { ServerState } from './core/node-commands.ts'
import { type Cluster, paths } from './paths.ts'
import { killPostgres, niceArguments, postgresProcesses, sendSignal } from './processes.ts'

export type Account = { uid: number; gid: number }

/** The UID and GID of the `postgres` user. */
export function postgresAccount(): Account {
  const id = (flag: string): number => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }))
  return { uid: id('-u'), gid: id('-g') }
}

/** Access over the Unix socket. */
export function localTarget({ port }: Cluster, applicationName: string): ConnectionTarget {
  return { host: paths.sockets, port, user: 'agent', database: 'firedrill', connectTimeoutMs: 2000, applicationName }
}

/** Reads the server's status first, as pg_ctl does. Each rejected connection forks a backend, which slows recovery. */
async function openIfReady(cluster: Cluster): Promise<Session | null> {
  const status = await readFile(`${cluster.data}/postmaster.pid`, 'utf8')
  return /^ready *$/m.test(status) ? Session.open(localTarget(cluster, 'agent')) : null
}

/**
 * Repeats SIGQUIT to all remaining processes. Postgres signals its children only once, so a backend started afterwards for
 * an idle, pre-opened peer connection would delay the shutdown by seconds.
 */
async function quit(cluster: Cluster, hasEnded: (withinMs: number) => Promise<boolean>): Promise<boolean> {
  const awaitOrSignal = async (): Promise<boolean> => {
    if (await hasEnded(20)) return true
    for (const pid of postgresProcesses(cluster)) sendSignal(pid, 'SIGQUIT')
    return false
  }
  return (await pollFor(awaitOrSignal, 500, 0)) !== null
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

  /** Starts Postgres as a standby. Write the settings first. Use `ready` to wait until it accepts connections. */
  async start(): Promise<void> {
    if (this.#child !== null) throw new Error('cannot start Postgres: it is already running')
    const { data, config, port, services } = this.#cluster
    await killPostgres(this.#cluster, 10_000)
    // After a host restart, the PID in a stale lock file may belong to another cluster, and Postgres would refuse to start.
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
    const ended = (reason: string): void => {
      if (this.#child !== child) return
      this.#child = null
      if (this.#stopping) return this.#become('stopped')
      this.#log.error(
        { what: reason },
        'Postgres exited unexpectedly; it stays down until a controller sends a command',
      )
      this.#become('crashed')
    }
    child.once('exit', (code, signal) => ended(signal === null ? `exit code ${code}` : `signal ${signal}`))
    child.once('error', (error) => ended(error.message))
  }

  /**
   * Opens a session as soon as Postgres accepts one, which for a standby is when it reaches consistency.
   * @param shouldGiveUp whether the WAL required for consistency is permanently unavailable
   * @throws Error if Postgres exits, `signal` is aborted, or `shouldGiveUp` returns true
   */
  async ready(shouldGiveUp: () => boolean, signal: AbortSignal): Promise<Session> {
    for (;;) {
      signal.throwIfAborted()
      if (shouldGiveUp())
        throw new Error('Postgres cannot reach consistency: its source no longer has the required WAL')
      if (this.#child === null) throw new Error('Postgres exited during startup; see its log for the cause')
      const session = await openIfReady(this.#cluster).catch(() => null)
      if (session !== null) {
        if (this.#child !== null) this.#become('up')
        return session
      }
      await pause(20)
    }
  }

  /** Requests a configuration reload without waiting for it to take effect. */
  reload(): void {
    if (this.#child?.pid !== undefined) sendSignal(this.#child.pid, 'SIGHUP')
  }

  /** Use `immediate` for fencing and `fast` for a clean shutdown. Returns once all processes have exited. */
  async stop(mode: 'immediate' | 'fast'): Promise<void> {
    const child = this.#child
    if (child !== null && child.pid !== undefined) {
      this.#stopping = true
      const exit = once(child, 'exit')
      sendSignal(child.pid, mode === 'immediate' ? 'SIGQUIT' : 'SIGINT')
      const hasEnded = (withinMs: number): Promise<boolean> =>
        Promise.race([exit.then(() => true), pause(withinMs).then(() => false)])
      if (!(mode === 'immediate' ? await quit(this.#cluster, hasEnded) : await hasEnded(10_000))) {
        this.#log.warn({ mode }, 'Postgres did not shut down in time; killing it')
        await killPostgres(this.#cluster, 10_000)
        await exit
      }
    }
    await killPostgres(this.#cluster, 10_000)
    this.#become('stopped')
  }
}
