// Chooses the keys of the shared workloads. All areas derive them from the time since the start of the load, so they
// use the same keys without communicating. contributing/workloads.md explains the rotation.
import { areasOf, type Layout } from '#schema/topology/layout.ts'
import type { LoadPlan } from '#schema/load/operation.ts'
import type { Area } from '#schema/topology/sites.ts'
import { slotsPerKey } from '#schema/load/workload.ts'
import type { Random } from '#util/random.ts'
import { keyPrefixOf } from '#util/keys.ts'

const periodMs = 5000
const recentMs = 3000
const oldMs = 40_000
const oldReadFraction = 0.2

export type KeyPlan = Pick<LoadPlan, 'workload' | 'drill' | 'keys' | 'firstKeySeq'>

export interface WriteSlot {
  readonly key: string
  /** A number below `slotsPerKey` that is unique among the writes of all areas to this key. */
  readonly slot: number
  /** A positive number that is unique among the writes of all areas to all keys. */
  readonly serial: number
}

/** `atMs` is the time since the start of the load, and must not decrease. */
interface KeyRotation {
  forWrite(atMs: number, random: Random): WriteSlot
  forRead(atMs: number, random: Random): string
}

export function createKeyRotation({ workload, drill, keys }: KeyPlan, area: Area, layout: Layout): KeyRotation {
  const prefix = keyPrefixOf(drill)
  const areas = areasOf(layout)
  const slotsPerArea = Math.floor(slotsPerKey / areas.length)
  const interleave = (count: number): number => count * areas.length + areas.indexOf(area)
  /** The number of this area's writes, by key number. */
  const written = new Map<number, number>()
  let total = 0

  // The keys in use form a sliding window, in which one key is replaced at a time, so they are never all new and empty.
  const oldestAt = (atMs: number): number => Math.floor((atMs / periodMs) * keys)
  const choose = (atMs: number, random: Random): number => oldestAt(atMs) + Math.floor(random() * keys)
  const name = (number: number, write: number): string =>
    `${workload}:${prefix}-${number}-${Math.floor(write / slotsPerArea)}`

  return {
    forWrite(atMs, random) {
      for (const number of written.keys()) {
        if (number >= oldestAt(atMs - oldMs)) break
        written.delete(number)
      }
      const number = choose(atMs, random)
      const count = written.get(number) ?? 0
      written.set(number, count + 1)
      total += 1
      return { key: name(number, count), slot: interleave(count % slotsPerArea), serial: interleave(total) }
    },
    forRead(atMs, random) {
      const rangeMs = Math.min(atMs, random() < oldReadFraction ? oldMs : recentMs)
      const number = choose(atMs - random() * rangeMs, random)
      return name(number, random() * (written.get(number) ?? 0))
    },
  }
}
