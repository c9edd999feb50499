// A dot is a value tagged with the ID of its write. An entry that lacks a dot which its version vector covers has
// removed it, so no tombstone is needed (Bieniusa et al., "An optimized conflict-free replicated set", 2012).
import { z } from 'zod'
import { compareIds, type Entry } from './rule.ts'
import { valueSchema } from './values.ts'

export const dotsSchema = z.array(z.object({ origin: z.string(), seq: z.int(), value: valueSchema }))
export type Dots = z.infer<typeof dotsSchema>

/** Keeps the dots that both entries have, and those that the other entry has not observed. */
export function mergeDots(left: Entry<Dots>, right: Entry<Dots>): Dots {
  const unobserved = ({ state }: Entry<Dots>, { version }: Entry): Dots =>
    state.filter(({ origin, seq }) => seq > (version[origin] ?? 0))
  const rightIds = new Set(right.state.map(({ origin, seq }) => `${origin} ${seq}`))
  const common = left.state.filter(({ origin, seq }) => rightIds.has(`${origin} ${seq}`))
  return [...common, ...unobserved(left, right), ...unobserved(right, left)].toSorted(compareIds)
}
