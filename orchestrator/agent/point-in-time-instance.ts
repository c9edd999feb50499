// A temporary second Postgres, restored to an earlier point in time, from which an operator can recover lost rows.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { rm, writeFile } from 'node:fs/promises'
import type { PointInTimeRestoreReply } from '#protocol/reference/backups.ts'
import { messageOf } from '#runtime/message-of.ts'
import { Session } from '#runtime/postgres.ts'
import { Refused } from './core/refused.ts'
import { type Cluster, paths } from './paths.ts'
import { type Account, localTarget } from './postgres-server.ts'
import { niceArguments } from './processes.ts'
import type { RestoreResult } from './restore.ts'
import { pause } from './waits.ts'

/** Added to the node's port. The sum stays below the port of the next data set. */
const portShift = 50
const pollIntervalMs = 50
/** The instance expires, in case the caller crashes before closing it. */
const maxLifetimeMs = 600_000

export class PointInTimeInstance {
  readonly #cluster: Cluster
  readonly #account: Account
  readonly #restore: (into: string, beforeMs: number) => Promise<RestoreResult>
  #child: ChildProcess | null = null
  #isOpening = false
  #expiry: NodeJS.Timeout | undefined

  constructor(cluster: Cluster, account: Account, restore: (into: string, beforeMs: number) => Promise<RestoreResult>) {
    this.#cluster = { ...cluster, data: `${cluster.folder}/beside`, port: cluster.port + portShift }
    this.#account = account
    this.#restore = restore
  }

  /** Starts an instance, replacing any previous one. @throws Refused on failure, after cleaning up */
  async open(beforeMs: number): Promise<PointInTimeRestoreReply> {
    if (this.#isOpening)
      throw new Refused(0, 'another restore is in progress in this region; retry when it has finished')
    const time = new Date(beforeMs).toISOString()
    this.#isOpening = true
    try {
      await this.#remove()
      const { backup, segments } = await this.#restore(this.#cluster.data, beforeMs)
      await this.#replayUntil(time)
      this.#expiry = setTimeout(() => void this.close().catch(() => {}), maxLifetimeMs).unref()
      return { host: paths.sockets, port: this.#cluster.port, label: backup.label, segments }
    } catch (error) {
      await this.#remove()
      throw new Refused(0, messageOf(error))
    } finally {
      this.#isOpening = false
    }
  }

  /** Does nothing while an instance is being opened, because that one belongs to another caller. */
  async close(): Promise<void> {
    if (!this.#isOpening) await this.#remove()
  }

  async #remove(): Promise<void> {
    clearTimeout(this.#expiry)
    const child = this.#child
    if (child !== null && child.kill('SIGQUIT')) await once(child, 'exit')
    await rm(this.#cluster.data, { recursive: true, force: true })
  }

  async #replayUntil(time: string): Promise<void> {
    const { data, port } = this.#cluster
    const settings = {
      data_directory: data,
      hba_file: `${data}/pg_hba.conf`,
      ident_file: `${data}/pg_ident.conf`,
      listen_addresses: '',
      port,
      cluster_name: 'beside',
      fsync: 'off',
      // The restore has already placed all WAL in pg_wal.
      restore_command: 'false',
      recovery_target_time: time.replace('Z', '+00'),
      recovery_target_inclusive: 'off',
      recovery_target_action: 'promote',
    }
    await writeFile(`${data}/recovery.signal`, '')
    await rm(`${paths.sockets}/.s.PGSQL.${port}.lock`, { force: true })
    const argv = [`--config-file=${paths.settings}`, ...Object.entries(settings).map((pair) => `--${pair.join('=')}`)]
    const env = { LC_ALL: 'C.UTF-8', PATH: '/usr/bin:/bin' }
    const child = spawn('nice', niceArguments('bulk', 'postgres', argv), {
      ...this.#account,
      cwd: data,
      env,
      stdio: 'pipe',
    })
    this.#child = child
    let stderr = ''
    child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-20_000)))
    const state = { hasEnded: false }
    child.once('close', () => (state.hasEnded = true))
    while (!(await this.#isReplayed())) {
      if (state.hasEnded) {
        const why = /startup: (?:FATAL|PANIC): +(.*)/.exec(stderr)?.[1] ?? stderr.trim().split('\n').at(-1)
        throw new Error(`Postgres exited before replaying the archive up to ${time}: ${why}`)
      }
      await pause(pollIntervalMs)
    }
  }

  async #isReplayed(): Promise<boolean> {
    const session = await Session.open(localTarget(this.#cluster, 'agent-beside')).catch(() => null)
    const answer = await session?.query('SELECT pg_is_in_recovery() AS replays', [], 2000).catch(() => null)
    session?.close()
    return answer?.rows[0]?.['replays'] === false
  }
}
