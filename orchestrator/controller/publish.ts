// Publishes the write region to gates and bridges concurrently, so that a hung one does not delay the rest.
import { z } from 'zod'
import { type DataSet, portsOf } from '#services/shared/reference/data-set.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { RegionHost } from '#services/shared/reference/host-numbers.ts'
import { call } from '#util/http.ts'
import { messageOf } from '#util/errors.ts'
import type { WarmConnections } from '#services/shared/clients/warm-connections.ts'
import { callTimeouts } from './core/settings.ts'

export interface PublishOptions {
  readonly regions: readonly Region[]
  readonly dataSet: DataSet
  readonly token: string
  readonly connections: WarmConnections
  /** Called when the new write region's own gate acknowledges the update. */
  readonly onAcknowledged: (epoch: number, region: Region) => void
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
    const taken = (): void => this.#options.onAcknowledged(epoch, region)
    for (const site of [region, ...otherRegions(this.#options, region)])
      for (const host of ['gate', 'bridge'] as const)
        this.#put(
          host,
          site,
          '/write-region',
          body,
          callTimeouts.writeRegionMs,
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
    const authority = `${host}.${site}:${portsOf(this.#options.dataSet).control}`
    const { token, connections } = this.#options
    const request = { method: 'PUT', authority, path, token, body, connections: connections.ready } as const
    call({ ...request, reply: z.unknown(), timeoutMs }).then(
      () => taken?.(),
      (error: unknown) => this.#options.onFailed(authority, messageOf(error)),
    )
  }
}
