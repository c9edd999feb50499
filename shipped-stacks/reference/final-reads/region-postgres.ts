// Queries one region's Postgres through the gateway.
import type { Region } from '#schema/topology/sites.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import { openRegionSession, type RegionSession } from '../control/region-session.ts'
import { LazySession } from './lazy-session.ts'

export type Row = Readonly<Record<string, unknown>>

const queryTimeoutMs = 20_000

export class RegionPostgres implements AsyncDisposable {
  readonly region: Region
  readonly #lazySession: LazySession<RegionSession>

  constructor(view: DataSetView, region: Region) {
    this.region = region
    this.#lazySession = new LazySession(() => openRegionSession(view, region, 'final-reads'))
  }

  /** Calls must not overlap. @throws Error if Postgres is unreachable or does not respond within 20 s */
  async query(text: string, values: readonly unknown[] = []): Promise<readonly Row[]> {
    return this.#lazySession.use(async ({ session }) => (await session.query(text, values, queryTimeoutMs)).rows)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#lazySession[Symbol.asyncDispose]()
  }
}
