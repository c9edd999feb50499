// Reduces a failing schedule to a smaller one that violates the same invariant. The search is greedy and deterministic.
import { defaultPattern } from '#services/shared/reference/patterns/patterns.ts'
import type { Schedule } from './schedule.ts'
import type { Fault } from './faults/kinds.ts'
import type { Invariant } from './violation.ts'

export interface ShrinkResult {
  readonly schedule: Schedule
  /** How many schedules were run to find it. */
  readonly runs: number
}

const minRegions = 3
const minDurationMs = 40
const healMarginMs = 2000

/**
 * @param breaks returns the invariant that a schedule violates, or null
 * @param maxRuns after this many runs, returns the smallest schedule so far
 */
export function shrink(
  schedule: Schedule,
  breaks: (candidate: Schedule) => Invariant | null,
  maxRuns = 500,
): ShrinkResult {
  const wanted = breaks(schedule)
  if (wanted === null) throw new RangeError(`cannot shrink seed ${schedule.seed}: its schedule violates no invariant`)
  let smallest = schedule
  let runs = 1
  /** Keeps the candidate if it violates the same invariant. */
  const attempt = (candidate: Schedule): boolean => {
    if (runs >= maxRuns) return false
    runs += 1
    if (breaks(candidate) !== wanted) return false
    smallest = candidate
    return true
  }
  let before: Schedule | null = null
  while (before !== smallest) {
    before = smallest
    dropFaults(() => smallest, attempt)
    dropRegion(() => smallest, attempt)
    simplify(() => smallest, attempt)
    shorten(() => smallest, attempt)
  }
  return { schedule: smallest, runs }
}

type CurrentSchedule = () => Schedule
type Attempt = (candidate: Schedule) => boolean

/** Removes ranges of faults, longest first, as in delta debugging (Zeller and Hildebrandt, 2002). */
function dropFaults(current: CurrentSchedule, attempt: Attempt): void {
  for (
    let length = Math.ceil(current().faults.length / 2);
    length >= 1;
    length = length === 1 ? 0 : Math.ceil(length / 2)
  ) {
    let at = 0
    while (at < current().faults.length) {
      const { faults } = current()
      const isDropped = attempt({ ...current(), faults: [...faults.slice(0, at), ...faults.slice(at + length)] })
      if (!isDropped) at += length
    }
  }
  if (current().rest.length > 0) attempt({ ...current(), rest: [] })
}

/** Tries removing each region. Its faults move to the next region. */
function dropRegion(current: CurrentSchedule, attempt: Attempt): void {
  for (let site = current().regionCount - 1; site >= 0; site -= 1)
    if (current().regionCount > minRegions) attempt(without(current(), site))
}

function without(schedule: Schedule, site: number): Schedule {
  const regionCount = schedule.regionCount - 1
  const moved = (index: number): number => (index > site ? index - 1 : index) % regionCount
  const all = (sites: readonly number[]): number[] => [...new Set(sites.filter((other) => other !== site).map(moved))]
  const majority = Math.floor(regionCount / 2) + 1
  return {
    ...schedule,
    regionCount,
    hasWitness: false,
    clockPpm: schedule.clockPpm.filter((_, index) => index !== site),
    rest: all(schedule.rest).slice(0, regionCount - majority),
    faults: schedule.faults.map((fault) => {
      const target = moved(fault.site)
      const other = moved(fault.other)
      return {
        ...fault,
        site: target,
        other: other === target ? (target + 1) % regionCount : other,
        group: all(fault.group),
      }
    }),
  }
}

const scheduleSimplifications: readonly ((schedule: Schedule) => Schedule)[] = [
  (schedule) => ({ ...schedule, pattern: defaultPattern }),
  (schedule) => ({ ...schedule, hasWitness: false }),
  (schedule) => ({ ...schedule, dataSetCount: schedule.aimedAt + 1 }),
  (schedule) => ({ ...schedule, dataSetCount: 1, aimedAt: 0 }),
  (schedule) => ({ ...schedule, clockPpm: schedule.clockPpm.map(() => 0) }),
  (schedule) => ({ ...schedule, tickMs: 100 }),
  (schedule) => ({ ...schedule, writeEveryMs: 1000 }),
]

const faultSimplifications: readonly ((fault: Fault) => Fault)[] = [
  (fault) => ({ ...fault, begin: { ...fault.begin, phase: null, delayMs: 0 } }),
  (fault) => ({ ...fault, begin: { ...fault.begin, delayMs: 0 } }),
  (fault) => ({ ...fault, forMs: Math.max(minDurationMs, Math.round(fault.forMs / 2)) }),
  (fault) => ({ ...fault, linkClass: null }),
  (fault) => ({ ...fault, variant: false }),
]

function simplify(current: CurrentSchedule, attempt: Attempt): void {
  for (const change of scheduleSimplifications) tryIfChanged(current, attempt, change(current()))
  for (const at of current().faults.keys())
    for (const change of faultSimplifications)
      tryIfChanged(current, attempt, {
        ...current(),
        faults: current().faults.map((fault, index) => (index === at ? change(fault) : fault)),
      })
}

function tryIfChanged(current: CurrentSchedule, attempt: Attempt, candidate: Schedule): void {
  if (JSON.stringify(candidate) !== JSON.stringify(current())) attempt(candidate)
}

/** Removes or halves the gap before each fault, then trims the time after the last one. */
function shorten(current: CurrentSchedule, attempt: Attempt): void {
  const begins = (): number[] => current().faults.map((fault) => fault.begin.atMs)
  for (const at of begins().keys()) {
    const previousMs = at === 0 ? 0 : (begins()[at - 1] ?? 0)
    const pauseMs = (begins()[at] ?? 0) - previousMs
    for (const fraction of [0, 0.5]) {
      const byMs = Math.round(pauseMs * (1 - fraction))
      if (byMs < minDurationMs) continue
      const faults = current().faults.map((fault, index) =>
        index < at ? fault : { ...fault, begin: { ...fault.begin, atMs: fault.begin.atMs - byMs } },
      )
      if (attempt({ ...current(), faults })) break
    }
  }
  const endMs = Math.max(0, ...current().faults.map((fault) => fault.begin.atMs + fault.forMs)) + healMarginMs
  if (endMs < current().chaosMs) attempt({ ...current(), chaosMs: endMs })
}
