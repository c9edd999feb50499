// The meaning of each operation on a single replica.
import { z } from 'zod'
import type { Write } from '#services/shared/multi-writer/api.ts'
import { accountCount, type ReadType, type ReadValue } from '#schema/load/workload.ts'

/** A register's value, a set's elements, or one balance per account. A counter is account 0. */
export const valueSchema = z.array(z.int())
export type Value = z.infer<typeof valueSchema>

export function byAccount(amountOf: (account: number) => number): Value {
  return Array.from({ length: accountCount }, (_, account) => amountOf(account))
}

export function union(values: readonly Value[]): Value {
  return [...new Set(values.flat())].toSorted((left, right) => left - right)
}

/** Sibling totals cannot be combined, so the first one is used. */
export function applyRead(siblings: readonly Value[], type: ReadType): ReadValue {
  if (type === 'get' || type === 'members') return union(siblings)
  return type === 'count' ? (siblings[0]?.[0] ?? 0) : byAccount((account) => siblings[0]?.[account] ?? 0)
}

/** The read-modify-write that an application performs on a store without CRDTs. */
export function applyWrite(siblings: readonly Value[], { type, value }: Write): Value {
  const balance = (account: number): number => siblings[0]?.[account] ?? 0
  if (type === 'transfer')
    return byAccount(
      (at) => balance(at) + (at === value.to ? value.amount : 0) - (at === value.from ? value.amount : 0),
    )
  if (type === 'increment') return [balance(0) + value]
  if (type === 'insert') return union([...siblings, [value]])
  return type === 'put' ? [value] : union(siblings).filter((element) => element !== value)
}
