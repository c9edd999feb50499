// The interface of merge rules, which are state-based CRDTs. See shipped-stacks/multi-writer/README.md.
import type { z } from 'zod'
import type { Change, Version, Write } from '#services/shared/multi-writer/api.ts'
import { mergeOffsets } from '#services/shared/multi-writer/delivery.ts'
import type { Value } from './values.ts'

/** A key's state, and the writes that it reflects. */
export type Entry<State = unknown> = Readonly<{ version: Version; state: State }>
export type WriteId = Pick<Change, 'origin' | 'seq' | 'stamp'>

export interface Rule<State = unknown> {
  readonly schema: z.ZodType<State>
  /** Proposes a state, which is then merged with the current one. `state` is undefined for a new key. */
  write(state: State | undefined, write: Write, id: WriteId): State
  /** Commutative, associative and idempotent. @throws if the entries cannot be merged */
  merge(left: Entry<State>, right: Entry<State>): State
  /** Returns several values for siblings. */
  read(state: State): readonly Value[]
}

export function propose(rule: Rule, entry: Entry | undefined, write: Write, id: WriteId): Entry {
  return { version: { ...entry?.version, [id.origin]: id.seq }, state: rule.write(entry?.state, write, id) }
}

export function mergeEntries(rule: Rule, left: Entry | undefined, right: Entry): Entry {
  if (left === undefined) return right
  return { version: mergeOffsets(left.version, right.version), state: rule.merge(left, right) }
}

export function readEntry(rule: Rule, entry: Entry | undefined): readonly Value[] {
  return entry === undefined ? [] : rule.read(entry.state)
}

/** A total order of writes that is the same in every region. */
export function compareIds(left: Omit<WriteId, 'stamp'>, right: Omit<WriteId, 'stamp'>): number {
  if (left.origin === right.origin) return left.seq - right.seq
  return left.origin < right.origin ? -1 : 1
}
