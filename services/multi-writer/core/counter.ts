// One PN-counter per account (Shapiro et al., "A comprehensive study of Convergent and Commutative Replicated Data
// Types", 2011). Both sides of a transfer are in one state, so every replica keeps the total.
import { z } from 'zod'
import type { Rule } from './rule.ts'
import { applyWrite, type Value, valueSchema } from './values.ts'

/** By region: the sums of its increments and of its decrements, which only grow. */
const schema = z.record(z.string(), z.object({ up: valueSchema, down: valueSchema }))

function zip(combine: (left: number, right: number) => number, left: Value = [], right: Value = []): Value {
  return Array.from({ length: Math.max(left.length, right.length) }, (_, at) => combine(left[at] ?? 0, right[at] ?? 0))
}

export const counter: Rule<z.infer<typeof schema>> = {
  schema,
  write(state, write, { origin }) {
    const amounts = applyWrite([], write)
    const up = zip((sum, amount) => sum + Math.max(0, amount), state?.[origin]?.up, amounts)
    const down = zip((sum, amount) => sum + Math.max(0, -amount), state?.[origin]?.down, amounts)
    return { ...state, [origin]: { up, down } }
  },
  merge({ state: left }, { state: right }) {
    const merged = { ...left }
    for (const [region, { up, down }] of Object.entries(right))
      merged[region] = { up: zip(Math.max, left[region]?.up, up), down: zip(Math.max, left[region]?.down, down) }
    return merged
  },
  read(state) {
    const nets = Object.values(state).map(({ up, down }) => zip((plus, minus) => plus - minus, up, down))
    return [nets.reduce((total, net) => zip((sum, amount) => sum + amount, total, net), [])]
  },
}
