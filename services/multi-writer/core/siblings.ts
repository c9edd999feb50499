// A multi-value register (DeCandia et al., "Dynamo", 2007): a write replaces the values that its region holds, and
// concurrent writes are all kept.
import { type Dots, dotsSchema, mergeDots } from './dots.ts'
import type { Rule } from './rule.ts'
import { applyWrite } from './values.ts'

const read = (state: Dots = []) => state.map(({ value }) => value)

export function siblings(limit: number): Rule<Dots> {
  return {
    schema: dotsSchema,
    write: (state, write, { origin, seq }) => [{ origin, seq, value: applyWrite(read(state), write) }],
    merge(left, right) {
      const merged = mergeDots(left, right)
      if (merged.length <= limit) return merged
      throw new Error(`${merged.length} siblings exceed the limit of ${limit}; raise topology.max-siblings`)
    },
    read,
  }
}
