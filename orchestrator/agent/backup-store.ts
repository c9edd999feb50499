// Client for one region's object store. Runs pgBackRest against it for one data set.
import { renameSync, writeFileSync } from 'node:fs'
import { z } from 'zod'
import { backupBucket, storeStatus, type StoreStatus } from '#services/shared/reference/backups.ts'
import {
  type EpochManifest,
  recoveryPlan,
  type RecoveryPlan,
  recoveryWindows,
  type RecoveryWindows,
} from '#services/shared/reference/recovery.ts'
import { clockLibrary } from '#schema/faults/clock-skew.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import type { Secrets } from '#util/config.ts'
import { call } from '#util/http.ts'
import { pgbackrest, type PgbackrestOptions, repositoryOptions } from '#services/shared/clients/pgbackrest.ts'
import type { Cluster } from './paths.ts'
import type { Account } from './postgres-server.ts'

export interface BackupStoreOptions {
  readonly region: Region
  readonly dataSet: string
  readonly cluster: Cluster
  readonly secrets: Secrets
  readonly account: Account
}

export type RunOptions = NonNullable<Parameters<typeof pgbackrest>[2]> & { readonly signal: AbortSignal }

/**
 * Variables that start a process at a Unix time. S3 rejects signatures that are 15 minutes off its own clock,
 * and unlike the AWS SDKs, pgBackRest does not correct for that.
 */
const clockStartingAt = (ms: number): Record<string, string> => ({
  LD_PRELOAD: clockLibrary,
  FIREDRILL_CLOCK_START_MS: String(Math.floor(ms)),
})

export class BackupStore {
  readonly region: Region
  readonly host: string
  readonly #options: BackupStoreOptions
  #certificate = ''
  #clock: { readonly wallMs: number; readonly readMs: number } | null = null

  constructor(options: BackupStoreOptions) {
    this.#options = options
    this.region = options.region
    this.host = `objects.${options.region}`
  }

  /**
   * Also saves the store's time and its certificate, which changes after a disk loss, for pgBackRest.
   * @throws Error
   */
  async status(): Promise<StoreStatus> {
    const status = await call({
      ...this.#requestDefaults(),
      path: `/${backupBucket}/store`,
      reply: storeStatus,
      timeoutMs: 2000,
    })
    if (status.certificate !== this.#certificate)
      this.#replace(this.#options.cluster.storeCertificate, status.certificate)
    this.#certificate = status.certificate
    this.#clock = { wallMs: status.gatewayMs, readMs: performance.now() }
    return status
  }

  /** @param exclude backup labels @throws CallRefused if nothing can be restored; Error if the store does not respond */
  async plan(exclude: readonly string[]): Promise<RecoveryPlan> {
    await this.status()
    const body = { dataSet: this.#options.dataSet, exclude }
    return call({
      ...this.#requestDefaults(),
      method: 'POST',
      path: '/plan',
      body,
      reply: recoveryPlan,
      timeoutMs: 120_000,
    })
  }

  /** Runs pgBackRest on the repository of an epoch. @throws PgbackrestFailed; the reason of `signal` */
  run(epoch: number, argv: readonly string[], options: RunOptions): Promise<string> {
    const { dataSet, account } = this.#options
    const env = { ...clockStartingAt(this.nowMs()), ...options.env }
    return pgbackrest([...argv, `--stanza=${dataSet}`], this.#optionsOf(epoch), { ...account, ...options, env })
  }

  /** The last known window of every store. @throws Error */
  windows(): Promise<RecoveryWindows> {
    const path = `/windows?dataSet=${this.#options.dataSet}`
    return call({ ...this.#requestDefaults(), path, reply: recoveryWindows, timeoutMs: 2000 })
  }

  /** @throws Error */
  async putManifest(body: EpochManifest): Promise<void> {
    await call({
      ...this.#requestDefaults(),
      method: 'PUT',
      path: '/epoch',
      body,
      reply: z.unknown(),
      timeoutMs: 10_000,
    })
  }

  /** The store's Unix time, extrapolated with the monotonic clock. @throws Error before the first `status` */
  nowMs(): number {
    if (this.#clock === null) throw new Error(`${this.host} has not responded yet`)
    return this.#clock.wallMs + performance.now() - this.#clock.readMs
  }

  #optionsOf(epoch: number): PgbackrestOptions {
    const { dataSet, cluster, secrets } = this.#options
    return repositoryOptions({ host: this.host, certificateFile: cluster.storeCertificate, secrets, dataSet, epoch })
  }

  #requestDefaults(): { readonly method: 'GET'; readonly authority: string; readonly token: string } {
    return { method: 'GET', authority: `${this.host}:${ports.control}`, token: this.#options.secrets.control }
  }

  /** Atomic, because pgBackRest may be reading the file. */
  #replace(path: string, text: string): void {
    writeFileSync(`${path}.next`, text, { mode: 0o644 })
    renameSync(`${path}.next`, path)
  }
}
