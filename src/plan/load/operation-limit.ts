// Limits the operations of a drill, all of which stay in memory until its verdict.
import { getHeapStatistics } from 'node:v8'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { expectedOperations } from '#schema/runbook/runbook-load.ts'

type Load = Pick<Runbook['load'], 'rate' | 'ramp'>

/** The heap that the judge needs for an operation is 1,000 bytes for a small app, and 1,700 for the reference stack. */
const operationBytes = 2000
/** Nobody has asked for the longest possible drill, so one without a planned length keeps a wide margin. */
const openEndedRatio = 1 / 2

export function operationLimit(): number {
  return Math.floor(getHeapStatistics().heap_size_limit / operationBytes)
}

/** The time after which a drill must end if people decide its length, in whole minutes. */
export function openEndedLimitMs({ rate, ramp }: Load): number {
  const perMinute = 60 * Math.max(rate, ramp?.from ?? 0)
  return 60_000 * Math.max(1, Math.floor((openEndedRatio * operationLimit()) / perMinute))
}

/**
 * Describes why a load of this length is refused; null if it is within the limit.
 * @param remedy names the settings that the user can lower
 */
export function describeExcessLoad(load: Load, lengthMs: number, remedy: string): string | null {
  const planned = Math.ceil(expectedOperations(load, lengthMs))
  const limit = operationLimit()
  if (planned <= limit) return null
  const excess = `${Math.round(lengthMs / 60_000)} min at ${load.rate}/s would send ${planned.toLocaleString('en-US')} operations`
  return `${excess}, but Node's memory limits a drill to ${limit.toLocaleString('en-US')}. ${remedy}, or raise --max-old-space-size in NODE_OPTIONS.`
}
