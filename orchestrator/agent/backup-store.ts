// Client for the local region's object store. Runs pgBackRest against it for one data set.
import { renameSync, writeFileSync } from 'node:fs'
import {
  backupsReply,
  type BackupsReply,
  backupBucket,
  storeStatus,
  type StoreStatus,
} from '#protocol/reference/backups.ts'
import { ports, type Region } from '#protocol/sites.ts'
import type { Secrets } from '#runtime/config.ts'
import { call } from '#runtime/http.ts'
import { pgbackrest, type PgbackrestOptions, repositoryOptions } from '#runtime/pgbackrest.ts'
import type { Cluster } from './paths.ts'
import type { Account } from './postgres-server.ts'

export interface BackupStoreOptions {
  readonly region: Region
  readonly dataSet: string
  readonly cluster: Cluster
  readonly secrets: Secrets
  readonly account: Account
}

export class BackupStore {
  readonly host: string
  readonly #options: BackupStoreOptions
  #certificate = ''

  constructor(options: BackupStoreOptions) {
    this.#options = options
    this.host = `objects.${options.region}`
  }

  /**
   * Also saves the store's certificate for pgBackRest, because it changes when the store loses its disk.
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
    return status
  }

  /** @throws Error if the store does not respond */
  async backups(): Promise<BackupsReply> {
    await this.status()
    const path = `/backups?dataSet=${this.#options.dataSet}`
    return call({ ...this.#requestDefaults(), path, reply: backupsReply, timeoutMs: 60_000 })
  }

  /** Runs pgBackRest on the repository of an epoch. @throws PgbackrestFailed; the reason of `signal` */
  run(
    epoch: number,
    argv: readonly string[],
    options: { readonly signal: AbortSignal; readonly isUrgent?: true },
  ): Promise<string> {
    const { dataSet, account } = this.#options
    return pgbackrest([...argv, `--stanza=${dataSet}`], this.#optionsOf(epoch), { ...account, ...options })
  }

  /** Directs WAL archiving to this epoch's repository. */
  archiveInto(epoch: number): void {
    const lines = Object.entries(this.#optionsOf(epoch)).map((pair) => `${pair.join('=')}\n`)
    this.#replace(this.#options.cluster.archiveConfig, `[global]\n${lines.join('')}`)
  }

  #optionsOf(epoch: number): PgbackrestOptions {
    const { dataSet, cluster, secrets } = this.#options
    return repositoryOptions({ host: this.host, certificateFile: cluster.storeCertificate, secrets, dataSet, epoch })
  }

  #requestDefaults(): { readonly method: 'GET'; readonly authority: string; readonly token: string } {
    return { method: 'GET', authority: `${this.host}:${ports.control}`, token: this.#options.secrets.control }
  }

  /** Synchronous, so that the epoch cannot change between the caller's check and the write. */
  #replace(path: string, text: string): void {
    writeFileSync(`${path}.next`, text, { mode: 0o644 })
    renameSync(`${path}.next`, path)
  }
}
