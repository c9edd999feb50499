// The write region: told to gates, bridges and DNS servers, each on its own, so that a hung one delays nobody.
import { type DataSet, portsOf } from '#protocol/data-set.ts'
import { otherRegions } from '#protocol/layout.ts'
import { ports, type Region, type RegionHost } from '#protocol/sites.ts'
import { call, type WarmConnections } from '#runtime/http.ts'
import { messageOf } from '#runtime/message-of.ts'
import { z } from 'zod'
import { callLimits } from './core/settings.ts'

export interface PublishOptions {
  /** All of the world: a region that does not hold the data set has a DNS server all the same. */
  readonly regions: readonly Region[]
  readonly dataSet: DataSet
  readonly token: string
  readonly connections: WarmConnections
  /** The gate of `region` took the write region of `epoch`. */
  readonly onTaken: (epoch: number, region: Region) => void
  readonly onFailed: (host: string, reason: string) => void
}

export class Publisher {
  readonly #options: PublishOptions

  constructor(options: PublishOptions) {
    this.#options = options
  }

  writeRegion(epoch: number, region: Region): void {
    const { dataSet } = this.#options
    const body = { dataSet: dataSet.name, epoch, region }
    const taken = (): void => this.#options.onTaken(epoch, region)
    for (const site of [region, ...otherRegions(this.#options, region)])
      for (const host of dataSet.replicas.includes(site) ? (['gate', 'bridge', 'dns'] as const) : (['dns'] as const))
        this.#put(
          host,
          site,
          '/write-region',
          body,
          callLimits.writeRegionMs,
          host === 'gate' && site === region ? taken : null,
        )
  }

  #put(
    host: RegionHost,
    site: Region,
    path: string,
    body: unknown,
    timeoutMs: number,
    taken: (() => void) | null,
  ): void {
    // One DNS server answers for all data sets.
    const port = host === 'dns' ? ports.control : portsOf(this.#options.dataSet).control
    const authority = `${host}.${site}:${port}`
    const { token, connections } = this.#options
    const told = { method: 'PUT', authority, path, token, body, connections: connections.ready } as const
    call({ ...told, reply: z.unknown(), timeoutMs }).then(
      () => taken?.(),
      (error: unknown) => this.#options.onFailed(authority, messageOf(error)),
    )
  }
}
