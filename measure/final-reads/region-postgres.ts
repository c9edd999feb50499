// Questions to one region's Postgres, through the gateway.
import type { Region } from '#protocol/sites.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { openRegionSession, type RegionSession } from '#world/view/region-session.ts'
import { Kept } from './kept.ts'

/** What the stores of a world are read through. */
export type StoresOf = Pick<RunningWorld, 'dataSet' | 'gateway' | 'secrets' | 'topology'>

export type Row = Readonly<Record<string, unknown>>

const answerWithinMs = 20_000

export class RegionPostgres implements AsyncDisposable {
  readonly region: Region
  readonly #kept: Kept<RegionSession>

  constructor(world: StoresOf, region: Region) {
    this.region = region
    this.#kept = new Kept(() => openRegionSession(world, region, 'final-reads'))
  }

  /** One statement at a time. @throws Error if Postgres can't be asked, or did not answer within 20 s */
  async ask(text: string, values: readonly unknown[] = []): Promise<readonly Row[]> {
    return this.#kept.use(async ({ session }) => (await session.query(text, values, answerWithinMs)).rows)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#kept[Symbol.asyncDispose]()
  }
}
