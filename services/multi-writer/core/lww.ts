// Last writer wins (Johnson and Thomas, RFC 677): the highest timestamp wins, and the write's ID breaks ties.
import { change } from '#services/shared/multi-writer/api.ts'
import { compareIds, type Rule, type WriteId } from './rule.ts'
import { applyWrite, type Value, valueSchema } from './values.ts'

export const lww: Rule<WriteId & { value: Value }> = {
  schema: change.pick({ origin: true, seq: true, stamp: true }).extend({ value: valueSchema }),
  write: (state, write, id) => ({ ...id, value: applyWrite(state ? [state.value] : [], write) }),
  merge({ state: left }, { state: right }) {
    const isLeftLater = left.stamp === right.stamp ? compareIds(left, right) > 0 : left.stamp > right.stamp
    return isLeftLater ? left : right
  },
  read: ({ value }) => [value],
}
