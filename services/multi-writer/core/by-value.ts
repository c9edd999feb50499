// Rules that compare only the values: `max`, and users' modules.
import type { Rule } from './rule.ts'
import { applyWrite, type Value, valueSchema } from './values.ts'

export type MergeValues = (left: Value, right: Value) => Value

export function byValue(merge: MergeValues): Rule<Value> {
  return {
    schema: valueSchema,
    write: (_state, write) => applyWrite([], write),
    merge: (left, right) => merge(left.state, right.state),
    read: (state) => [state],
  }
}

export const max = byValue((left, right) => [Math.max(...left, ...right)])
