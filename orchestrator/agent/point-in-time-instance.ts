// A temporary second Postgres, restored to an earlier point. It exists only while one request uses it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chown, mkdir, rm, writeFile } from 'node:fs/promises'
import { compareLsns } from '#services/shared/reference/epoch.ts'
import type { PendingRestore, RestoreSource } from '#services/shared/reference/point-in-time.ts'
import { messageOf } from '#util/errors.ts'
import { type ConnectionTarget, Session } from '#services/shared/clients/postgres.ts'
import { pause } from '#util/wait.ts'
import { Refused } from './core/refused.ts'
import { type Cluster, paths } from './paths.ts'
import { type Account, localTarget } from './postgres-server.ts'
import { killPostgres, niceArguments } from './processes.ts'
import { type PlannedRestore, removeDirectory } from './restore.ts'
import { awaitWithTimeout } from './waits.ts'

/** Added to the node's port. The sum stays below the port of the next data set. */
const portShift = 50
const pollIntervalMs = 50

/** Closes the session when `work` ends or `signal` is aborted, which rolls back an open transaction. */
export async function withSession<Result>(
  target: ConnectionTarget,
  signal: AbortSignal,
  work: (session: Session) => Promise<Result>,
): Promise<Result> {
  const session = await Session.open(target)
  const close = (): void => session.close()
  signal.addEventListener('abort', close)
  try {
    signal.throwIfAborted()
    return await work(session)
  } finally {
    signal.removeEventListener('abort', close)
    close()
  }
}

interface Job<Result> {
  readonly description: string
  readonly signal: AbortSignal
  readonly restore: (into: string) => Promise<PlannedRestore>
  readonly use: (instance: ConnectionTarget) => Promise<Result>
}

export class PointInTimeInstance {
  readonly #cluster: Cluster
  readonly #account: Account
  #job: (Job<unknown> & { readonly beganMs: number }) | null = null
  #removal: Promise<unknown> = Promise.resolve()

  constructor(cluster: Cluster, account: Account) {
    const folder = `${cluster.folder}/point-in-time`
    const name = `${cluster.name}/point-in-time`
    this.#cluster = { ...cluster, name, folder, data: `${folder}/data`, port: cluster.port + portShift }
    this.#account = account
  }

  get pending(): PendingRestore {
    return this.#job && { description: this.#job.description, ageMs: performance.now() - this.#job.beganMs }
  }

  /** Also removes an instance that a crashed agent has left. Never rejects: the next job tries again. */
  remove(): Promise<unknown> {
    this.#removal = killPostgres(this.#cluster, 10_000)
      .then(() => removeDirectory(this.#cluster.folder))
      .catch(() => {})
    return this.#removal
  }

  /** @throws Refused on any failure, after removing the instance */
  async run<Result>(job: Job<Result>): Promise<Result & RestoreSource> {
    while (this.#job?.signal.aborted === true) await pause(pollIntervalMs, job.signal)
    if (this.#job !== null)
      throw new Refused(0, `a ${this.#job.description} is in progress; retry when it has finished`)
    this.#job = { ...job, beganMs: performance.now() }
    try {
      const { folder, data } = this.#cluster
      await this.#removal
      await mkdir(folder, { recursive: true })
      await chown(folder, this.#account.uid, this.#account.gid)
      const { store, plan } = await job.restore(data)
      await using running = new AsyncDisposableStack()
      const endLsn = await this.#replay(running, job.signal)
      if (compareLsns(endLsn, plan.point.lsn) < 0)
        throw new Error(
          `the WAL from ${store.host} ends at ${endLsn} instead of ${plan.point.lsn}; use --before ${endLsn}`,
        )
      const result = await job.use(localTarget(this.#cluster, 'agent-restore'))
      return { store: store.region, label: plan.backup.label, point: plan.point, ...result }
    } catch (error) {
      throw new Refused(0, messageOf(error))
    } finally {
      await this.remove()
      this.#job = null
    }
  }

  /** Starts Postgres, which ends recovery at the end of its WAL. @returns the end of the last replayed record */
  async #replay(running: AsyncDisposableStack, signal: AbortSignal): Promise<string> {
    const { name, data, port } = this.#cluster
    const settings = {
      data_directory: data,
      hba_file: `${data}/pg_hba.conf`,
      ident_file: `${data}/pg_ident.conf`,
      listen_addresses: '',
      port,
      cluster_name: name,
      fsync: 'off',
      // Accept connections only after recovery.
      hot_standby: 'off',
      // All WAL is already in pg_wal.
      restore_command: 'false',
    }
    await writeFile(`${data}/recovery.signal`, '')
    await rm(`${paths.sockets}/.s.PGSQL.${port}.lock`, { force: true })
    const argv = [`--config-file=${paths.settings}`, ...Object.entries(settings).map((pair) => `--${pair.join('=')}`)]
    const env = { LC_ALL: 'C.UTF-8', PATH: '/usr/bin:/bin' }
    const child = spawn('nice', niceArguments('bulk', 'postgres', argv), { ...this.#account, cwd: data, env })
    // Unlike SIGKILL, this lets Postgres release its shared memory.
    running.defer(async () => void (child.kill('SIGQUIT') && (await awaitWithTimeout(once(child, 'exit'), 2000))))
    let stderr = ''
    child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-20_000)))
    child.on('error', (error) => (stderr += error.message))
    while (!child.stderr.closed) {
      const reply = await withSession(localTarget(this.#cluster, 'agent-restore'), signal, (session) =>
        session.query('SELECT pg_last_wal_replay_lsn() AS lsn'),
      ).catch(() => null)
      if (reply !== null) return String(reply.rows[0]?.['lsn'])
      await pause(pollIntervalMs, signal)
    }
    const reason = /startup: (?:FATAL|PANIC): +(.*)/.exec(stderr)?.[1] ?? stderr.trim().split('\n').at(-1)
    throw new Error(`the temporary Postgres instance exited during recovery: ${reason}`)
  }
}
