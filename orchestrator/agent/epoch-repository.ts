// A primary's operations on the pgBackRest repository of its epoch. An instance cannot write WAL to any other.
import { readFile, rm, writeFile } from 'node:fs/promises'
import { describeFullStore } from '#services/shared/reference/backups.ts'
import type { EpochManifest } from '#services/shared/reference/recovery.ts'
import { messageOf } from '#util/errors.ts'
import { PgbackrestFailed } from '#services/shared/clients/pgbackrest.ts'
import { Session } from '#services/shared/clients/postgres.ts'
import type { BackupStore, RunOptions } from './backup-store.ts'
import type { BackupType } from './core/archiving.ts'
import { fixedTimeZone, newestLabelMs } from './backup-labels.ts'
import { type Cluster, paths } from './paths.ts'
import { localTarget } from './postgres-server.ts'

/** Exit codes of stanza-create for a repository without valid info files: checksum, format, not empty, missing. */
const lostInfoCodes: ReadonlySet<number | null> = new Set([26, 29, 40, 55])
const backupFlags = [
  '--start-fast',
  '--repo1-bundle',
  '--no-resume',
  '--no-expire-auto',
  // The stores' windows show whether the backup's WAL has arrived.
  '--no-archive-check',
  // Find changed files by checksum. After a clock step, a changed file can have its old modification time.
  '--delta',
  '--log-level-console=info',
]

/** Every method throws an Error with the message of pgBackRest or the store, or the abort reason of `signal`. */
export class EpochRepository {
  readonly #store: BackupStore
  readonly #cluster: Cluster
  readonly #manifest: EpochManifest
  readonly #signal: AbortSignal
  /** How far the newest label is ahead of the store's clock, after a clock step during a backup. */
  #labelLeadMs = 0

  constructor(store: BackupStore, cluster: Cluster, manifest: EpochManifest, signal: AbortSignal) {
    this.#store = store
    this.#cluster = cluster
    this.#manifest = manifest
    this.#signal = signal
  }

  /** Stores the manifest and the repository's info files, unless they are intact. */
  async create(): Promise<void> {
    await this.#store.putManifest(this.#manifest)
    await this.#runOnCluster(['stanza-create']).catch((error: unknown) => {
      if (error instanceof PgbackrestFailed && lostInfoCodes.has(error.exitCode)) return this.#replaceInfoFiles()
      throw error
    })
  }

  /** pgBackRest creates info files only in an empty repository. `expire` then relists the existing backups. */
  async #replaceInfoFiles(): Promise<void> {
    const { dataSet } = this.#manifest
    const scratch = `${this.#cluster.folder}/empty-repository`
    await rm(scratch, { recursive: true, force: true })
    await this.#runOnCluster(['stanza-create', '--repo1-type=posix', `--repo1-path=${scratch}`])
    for (const file of ['archive', 'backup'].map((kind) => `${kind}/${dataSet}/${kind}.info`))
      for (const name of [file, `${file}.copy`])
        await this.#run(['repo-put', name], { input: await readFile(`${scratch}/${file}`) })
    await this.#run(['expire'])
  }

  /** @param name a file in pg_wal */
  async push(name: string): Promise<void> {
    await this.#run(['archive-push', `${this.#cluster.data}/pg_wal/${name}`], { isUrgent: true })
  }

  /** @returns the backup's label */
  async backUp(type: BackupType): Promise<string> {
    const store = this.#store
    const { isFull } = await store.status().catch((error: unknown) => {
      throw new Error(`${store.host} is not responding (${messageOf(error)})`, { cause: error })
    })
    if (isFull) throw new Error(describeFullStore(store.host))
    // Until the first checkpoint after a promotion, the control file has the old timeline, which pgBackRest rejects.
    const session = await Session.open(localTarget(this.#cluster, 'agent-backup'))
    await session.query('CHECKPOINT').finally(() => session.close())
    const zone = `${this.#cluster.agent}/label-zone`
    // oxlint-disable-next-line no-restricted-properties -- measures the error of the clock that Postgres uses
    await writeFile(zone, fixedTimeZone(store.nowMs() + this.#labelLeadMs - Date.now()), { mode: 0o644 })
    const running = this.#runOnCluster(['backup', `--type=${type}`, ...backupFlags], { env: { TZ: zone } })
    this.#labelLeadMs = Math.max(this.#labelLeadMs, newestLabelMs(await running.catch(messageOf)) - store.nowMs())
    const label = /new backup label = (\S+)/.exec(await running)?.[1]
    if (label === undefined) throw new Error('pgBackRest did not print the label of the new backup')
    return label
  }

  /** Removes everything before the last `keep` full backups, oldest first, so that an interruption leaves no gap. */
  async expire(keep: number): Promise<void> {
    for (const { epoch } of this.#manifest.history.slice(0, -1))
      for (const folder of ['backup', 'archive'])
        await this.#store.run(epoch, ['repo-rm', '--recurse', folder], { signal: this.#signal })
    await this.#run(['expire', `--repo1-retention-full=${keep}`])
  }

  #runOnCluster(argv: readonly string[], options: Partial<RunOptions> = {}): Promise<string> {
    const { data, port } = this.#cluster
    const cluster = [`--pg1-path=${data}`, `--pg1-port=${port}`, `--pg1-socket-path=${paths.sockets}`]
    return this.#run([...argv, ...cluster, '--pg1-user=agent'], options)
  }

  #run(argv: readonly string[], options: Partial<RunOptions> = {}): Promise<string> {
    return this.#store.run(this.#manifest.epoch, argv, { ...options, signal: this.#signal })
  }
}
