// Looks up versions of items on one read path, and keeps the times between which each of them appeared.
import type { ItemVersion, PathLookup, PathLookups, ReadPath } from '#schema/load/read-paths.ts'
import { messageOf } from '#util/errors.ts'
import type { WorldClock } from '../world-clock.ts'
import type { Items } from './items.ts'

const batchSize = 48
/** Each process of an app may have a cache of its own, so an updated item is read this often in each lookup. */
const readsPerUpdate = 3

export const textOf = ({ key, update = key }: ItemVersion): string => update

export class PathLog {
  readonly path: ReadPath
  healthyLagMs = 0
  /** The failure of the latest lookup, or the error of a client that did not respond; null if it succeeded. */
  problem: PathLookups['failure'] | string | null = null
  failure: PathLookups['failure']
  readonly #items: Items
  readonly #clock: WorldClock
  readonly #byKey: Record<string, PathLookup> = {}
  readonly #abandoned = new Set<string>()
  readonly #unreadable: PathLookups['unreadable'] = []
  readonly #misses: NonNullable<PathLookups['misses']> = []

  constructor(path: ReadPath, items: Items, clock: WorldClock) {
    this.path = path
    this.#items = items
    this.#clock = clock
  }

  /** Later lookups appear in the result too, so that every measurement of the running drill knows the failing keys. */
  get evidence(): PathLookups {
    const { name, withinMs } = this.path
    const { healthyLagMs, failure } = this
    return {
      name,
      withinMs,
      healthyLagMs,
      byKey: this.#byKey,
      unreadable: this.#unreadable,
      misses: this.#misses,
      failure,
    }
  }

  lookupOf(version: ItemVersion): PathLookup | undefined {
    return this.#byKey[textOf(version)]
  }

  has(version: ItemVersion): boolean {
    return this.lookupOf(version)?.count === 1
  }

  /** Makes the latest lookup of a version its last. */
  abandon(version: ItemVersion): void {
    this.#abandoned.add(textOf(version))
  }

  isAbandoned(version: ItemVersion): boolean {
    return this.#abandoned.has(textOf(version))
  }

  /** Reads the items as a user would, which lets the app cache them. Errors are ignored, as a user can only wait. */
  async visit(items: readonly ItemVersion[]): Promise<void> {
    const visits = items.flatMap((item) => Array.from({ length: readsPerUpdate }, () => item))
    await this.#items.read(this.path, visits).catch(() => [])
  }

  /** Returns the versions whose items the path does not show, without recording a lookup. An error proves no absence. */
  async findAbsentItems(versions: readonly ItemVersion[]): Promise<readonly ItemVersion[]> {
    if (versions.length === 0) return []
    const items = versions.map(({ key, id }) => ({ key, id }))
    const results = await this.#items.read(this.path, items).catch(() => [])
    if (!Array.isArray(results)) return []
    return versions.filter((_version, index) => results[index] === 'absent' || results[index] === 'failing')
  }

  /** Stops at the first failure. Returns the versions that were not looked up. */
  async lookUp(wanted: readonly ItemVersion[], signal: AbortSignal): Promise<readonly ItemVersion[]> {
    const versions = wanted.filter((version) => !this.isAbandoned(version))
    for (let from = 0; from < versions.length; from += batchSize) {
      if (!signal.aborted) await this.#lookUpBatch(versions.slice(from, from + batchSize))
      if (signal.aborted || this.problem !== null) return versions.slice(from)
    }
    return []
  }

  async #lookUpBatch(versions: readonly ItemVersion[]): Promise<void> {
    const reads = versions.flatMap((version) =>
      Array.from({ length: version.update === undefined ? 1 : readsPerUpdate }, () => version),
    )
    const fromNs = `${(await this.#clock.now()).atNs}`
    const results = await this.#items.read(this.path, reads).catch(messageOf)
    const toNs = `${(await this.#clock.now()).atNs}`
    if (this.problem !== null) this.#unreadable.at(-1)!.toNs = toNs
    else if (!Array.isArray(results)) this.#unreadable.push({ fromNs, toNs })
    if (!Array.isArray(results)) {
      this.problem = typeof results === 'string' ? results : { ...results, atNs: toNs }
      return
    }
    this.problem = null
    if (results.some((result) => result === 'absent' || result === 'failing')) this.#misses.push({ fromNs, toNs })
    for (const version of versions) {
      const own = results.filter((_result, index) => reads[index] === version)
      const { absentNs = null, foundNs = null } = this.lookupOf(version) ?? {}
      const lookup: PathLookup = own.every((result) => result === 'found')
        ? { absentNs, foundNs: foundNs ?? toNs, count: 1 }
        : { absentNs: fromNs, foundNs: null, count: 0 }
      if (own.includes('failing')) lookup.isFailing = true
      this.#byKey[textOf(version)] = lookup
    }
  }
}
