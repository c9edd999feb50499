// Aggregates operations for the report in one streaming pass: success rate and latency per time slice and client area,
// throughput, and the region that served writes at selected times.
import type { Journal } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { Area, Region } from '#protocol/sites.ts'
import { sinceMs, type Span, spanSince } from '#protocol/nanoseconds.ts'
import { percentile } from '#harness/measure/incidents/service.ts'

export interface TimeSlice {
  /** Middle of the slice, seconds since the load began. */
  readonly atS: number
  /** Fraction of this slice's operations that succeeded; null if none was intended in it. */
  readonly successRate: number | null
  readonly p50Ms: number | null
  readonly p99Ms: number | null
}

export interface AreaLoadStats {
  readonly all: number
  readonly ok: number
  readonly slices: readonly TimeSlice[]
}

/** Throughput of all client areas in one time slice. */
interface Throughput {
  /** Seconds since the load began. */
  readonly fromS: number
  readonly toS: number
  /** Each region's fraction of the requests with a known region. Null if there are none, or some are missing. */
  readonly byRegion: Readonly<Record<Region, number>> | null
}

export type WriteRegionByArea = Readonly<Record<Area, Region>>

export interface LoadStats {
  /** Omits areas without collected operations. */
  readonly areas: ReadonlyMap<Area, AreaLoadStats>
  readonly throughput: readonly Throughput[]
  /** For each requested time, the region that acknowledged each area's latest write. */
  readonly writesTo: readonly WriteRegionByArea[]
}

interface Bucket {
  all: number
  readonly latenciesMs: number[]
  readonly regions: Region[]
}

interface Tally {
  all: number
  ok: number
  readonly taken: BitSet
  readonly buckets: Map<number, Bucket>
}

/** Compact set of sequence numbers. */
class BitSet {
  readonly #words = new Map<number, number>()

  /** @returns false if the number was already in the set */
  add(number: number): boolean {
    const word = Math.floor(number / 32)
    const bit = 1 << (number - word * 32)
    const before = this.#words.get(word) ?? 0
    this.#words.set(word, before | bit)
    return (before & bit) === 0
  }
}

interface Acked {
  readonly doneNs: bigint
  readonly region: Region
}

export class LoadTally {
  /** An acknowledgement names its node by region or by host name. */
  readonly #regionByNode = new Map<string | null, Region>()
  readonly #fromNs: bigint
  readonly #lengthMs: number
  readonly #sliceMs: number
  readonly #missing: readonly Span[]
  readonly #areas = new Map<Area, Tally>()
  readonly #moments: readonly { readonly atNs: bigint; readonly last: Map<Area, Acked> }[]

  /** About 240 slices, none shorter than a second. */
  constructor({ loadNs, topology, stack, collection }: Journal, momentsNs: readonly bigint[]) {
    for (const region of topology.regions) this.#regionByNode.set(region, region)
    for (const [host, region] of Object.entries(stack.hostRegions)) this.#regionByNode.set(host, region)
    this.#fromNs = BigInt(loadNs?.from ?? '0')
    this.#lengthMs = loadNs === null ? 0 : sinceMs(this.#fromNs, loadNs.to)
    this.#sliceMs = Math.max(1000, Math.ceil(this.#lengthMs / 240 / 500) * 500)
    this.#missing = Object.values(collection)
      .flatMap(({ spans }) => spans.filter(({ kind }) => kind === 'missing'))
      .map((span) => spanSince(this.#fromNs, span))
    this.#moments = momentsNs.map((atNs) => ({ atNs, last: new Map() }))
  }

  /** Ignores duplicates and operations scheduled outside the load period. */
  add(each: Operation): void {
    const intendedMs = sinceMs(this.#fromNs, each.intendedNs)
    if (intendedMs < 0 || intendedMs >= this.#lengthMs) return
    const tally = this.#areas.get(each.area) ?? { all: 0, ok: 0, taken: new BitSet(), buckets: new Map() }
    this.#areas.set(each.area, tally)
    if (!tally.taken.add(each.seq)) return
    const index = Math.floor(intendedMs / this.#sliceMs)
    const bucket = tally.buckets.get(index) ?? { all: 0, latenciesMs: [], regions: [] }
    tally.buckets.set(index, bucket)
    tally.all += 1
    bucket.all += 1
    if (each.region !== undefined) bucket.regions.push(each.region)
    if (each.outcome !== 'ok') return
    tally.ok += 1
    bucket.latenciesMs.push(sinceMs(this.#fromNs, each.doneNs) - intendedMs)
    if (each.kind === 'write') this.#keepAck(each)
  }

  #keepAck({ area, node, doneNs: done }: Operation): void {
    const region = this.#regionByNode.get(node)
    if (region === undefined) return
    const doneNs = BigInt(done)
    for (const { atNs, last } of this.#moments)
      if (doneNs <= atNs && doneNs >= (last.get(area)?.doneNs ?? 0n)) last.set(area, { doneNs, region })
  }

  result(): LoadStats {
    return {
      areas: new Map(
        [...this.#areas].map(([area, { all, ok, buckets }]) => [area, { all, ok, slices: this.#slices(buckets) }]),
      ),
      throughput: this.#throughput(),
      writesTo: this.#moments.map(({ last }) =>
        Object.fromEntries([...last].map(([area, { region }]) => [area, region])),
      ),
    }
  }

  /** Omits a final slice of less than half the normal length, because its rate would be too noisy. */
  #throughput(): readonly Throughput[] {
    return Array.from({ length: Math.round(this.#lengthMs / this.#sliceMs) }, (_, index) => {
      const fromMs = index * this.#sliceMs
      const toMs = Math.min(fromMs + this.#sliceMs, this.#lengthMs)
      const buckets = [...this.#areas.values()].flatMap((area) => area.buckets.get(index) ?? [])
      const isMissing = this.#missing.some((span) => span.fromMs < toMs && span.toMs >= fromMs)
      const regions = isMissing ? [] : buckets.flatMap((bucket) => bucket.regions)
      const split = [...Map.groupBy(regions, String)].map(
        ([region, { length }]) => [region, length / regions.length] as const,
      )
      const byRegion = split.length === 0 ? null : Object.fromEntries(split)
      return { fromS: fromMs / 1000, toS: toMs / 1000, byRegion }
    })
  }

  #slices(buckets: ReadonlyMap<number, Bucket>): readonly TimeSlice[] {
    return Array.from({ length: Math.ceil(this.#lengthMs / this.#sliceMs) }, (_, index) => {
      const bucket = buckets.get(index)
      return {
        atS: ((index + 0.5) * this.#sliceMs) / 1000,
        successRate: bucket === undefined ? null : bucket.latenciesMs.length / bucket.all,
        p50Ms: percentile(bucket?.latenciesMs ?? [], 0.5),
        p99Ms: percentile(bucket?.latenciesMs ?? [], 0.99),
      }
    })
  }
}
