// An observed-remove set: a remove cancels only the inserts that its region has observed.
import { type Dots, dotsSchema, mergeDots } from './dots.ts'
import type { Rule } from './rule.ts'
import { union } from './values.ts'

export const orSet: Rule<Dots> = {
  schema: dotsSchema,
  write(state, { type, value }, { origin, seq }) {
    const others = (state ?? []).filter((dot) => dot.value[0] !== value)
    return type === 'insert' ? [...others, { origin, seq, value: [value] }] : others
  },
  merge: mergeDots,
  read: (state) => [union(state.map(({ value }) => value))],
}
