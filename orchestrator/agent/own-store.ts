// The object store of the agent's own region, and pgBackRest on it for one data set.
import { renameSync, writeFileSync } from 'node:fs'
import { backupsReply, type BackupsReply, backupBucket, storeStatus, type StoreStatus } from '#protocol/backups.ts'
import { ports, type Region } from '#protocol/sites.ts'
import type { Secrets } from '#runtime/config.ts'
import { call } from '#runtime/http.ts'
import { pgbackrest, type PgbackrestOptions, repositoryOptions } from '#runtime/pgbackrest.ts'
import type { Cluster } from './paths.ts'
import type { Account } from './postgres-server.ts'

export interface OwnStoreOptions {
  readonly region: Region
  readonly dataSet: string
  readonly cluster: Cluster
  readonly secrets: Secrets
  readonly account: Account
}

export class OwnStore {
  readonly host: string
  readonly #options: OwnStoreOptions
  #certificate = ''

  constructor(options: OwnStoreOptions) {
    this.#options = options
    this.host = `objects.${options.region}`
  }

  /** Also keeps its certificate where pgBackRest looks for it: a store that has lost its disk has a new one. @throws Error */
  async status(): Promise<StoreStatus> {
    const status = await call({
      ...this.#asking(),
      path: `/${backupBucket}/store`,
      reply: storeStatus,
      timeoutMs: 2000,
    })
    if (status.certificate !== this.#certificate)
      this.#replace(this.#options.cluster.storeCertificate, status.certificate)
    this.#certificate = status.certificate
    return status
  }

  /** @throws Error if it does not answer */
  async backups(): Promise<BackupsReply> {
    await this.status()
    const path = `/backups?dataSet=${this.#options.dataSet}`
    return call({ ...this.#asking(), path, reply: backupsReply, timeoutMs: 60_000 })
  }

  /** One command on the repository of an epoch. @throws PgbackrestFailed; the reason of `signal` */
  run(
    epoch: number,
    argv: readonly string[],
    how: { readonly signal: AbortSignal; readonly isUrgent?: true },
  ): Promise<string> {
    const { dataSet, account } = this.#options
    return pgbackrest([...argv, `--stanza=${dataSet}`], this.#optionsOf(epoch), { ...account, ...how })
  }

  /** From now on Postgres archives into the repository of this epoch. */
  archiveInto(epoch: number): void {
    const lines = Object.entries(this.#optionsOf(epoch)).map((pair) => `${pair.join('=')}\n`)
    this.#replace(this.#options.cluster.archiveConfig, `[global]\n${lines.join('')}`)
  }

  #optionsOf(epoch: number): PgbackrestOptions {
    const { dataSet, cluster, secrets } = this.#options
    return repositoryOptions({ host: this.host, certificateFile: cluster.storeCertificate, secrets, dataSet, epoch })
  }

  #asking(): { readonly method: 'GET'; readonly authority: string; readonly token: string } {
    return { method: 'GET', authority: `${this.host}:${ports.control}`, token: this.#options.secrets.control }
  }

  /** Without a wait, so that nothing comes between a look at the epoch and the file that names it. */
  #replace(path: string, text: string): void {
    writeFileSync(`${path}.next`, text, { mode: 0o644 })
    renameSync(`${path}.next`, path)
  }
}
