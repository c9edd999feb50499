// Generates a schedule's pattern and pattern-specific faults. They use separate random streams, so they do
// not affect the rest of a seed's schedule.
import {
  defaultPattern,
  isCold,
  type PatternName,
  patternNames,
  patterns,
} from '#services/shared/reference/patterns/patterns.ts'
import { SeededRandom } from '#util/random.ts'
import type { Schedule, ScheduleOptions } from './schedule.ts'
import { generateFault } from './faults/generate-fault.ts'
import { archiveFaultKinds, type Fault, sizeFaultKinds } from './faults/kinds.ts'

const patternStream = 7
const faultStream = 9
const disasterStream = 20

/** The pattern's requirement that the options violate, such as "one data set"; null if they are compatible. */
export function unmetPatternRequirement(
  pattern: PatternName,
  { regionCount, commit, dataSetCount }: ScheduleOptions,
): string | null {
  const { standby, usersHaveHomes = false } = patterns[pattern]
  if (standby === null && !usersHaveHomes) return null
  if (regionCount === 1) return 'more than one region'
  if (isCold(pattern) && commit === 'quorum') return 'commit: async'
  if (!usersHaveHomes) return (dataSetCount ?? 1) > 1 ? 'one data set' : null
  if (dataSetCount !== undefined) return 'exactly one data set per region'
  if (commit === 'async') return 'commit: quorum'
  return (regionCount ?? 3) > 3 ? 'at most three regions, one per client area' : null
}

/** Chooses a pattern if none is set, and adds the options that it implies. */
export function withPattern(
  seed: number,
  options: ScheduleOptions,
): ScheduleOptions & { readonly pattern: PatternName } {
  const random = new SeededRandom(seed, patternStream)
  const fitting = patternNames.filter((name) => unmetPatternRequirement(name, options) === null)
  const pattern =
    options.pattern ??
    (options.regionCount === null && random.withProbability(0.3) ? random.pick(fitting) : defaultPattern)
  const { standby, usersHaveHomes = false } = patterns[pattern]
  if (usersHaveHomes) return { ...options, pattern, regionCount: 3, commit: 'quorum' }
  if (standby === null) return { ...options, pattern }
  const regionCount = options.regionCount ?? random.pick([3, 3, 3, 3, 4, 5])
  return { ...options, pattern, regionCount, commit: isCold(pattern) ? 'async' : options.commit, dataSetCount: 1 }
}

/** It is generated only if the region count is random or a pattern is requested. */
export function generateDisaster(seed: number, requested: ScheduleOptions): Schedule['disaster'] {
  if (requested.regionCount !== null && requested.pattern === undefined) return undefined
  const random = new SeededRandom(seed, disasterStream)
  return random.withProbability(0.1) ? random.pick(['lost-disks', 'dead-apps'] as const) : undefined
}

export function generatePatternFaults(
  seed: number,
  pattern: PatternName,
  regionCount: number,
  chaosMs: number,
): Fault[] {
  if (patterns[pattern].standby === null) return []
  const random = new SeededRandom(seed, faultStream)
  const kinds = isCold(pattern) ? [...sizeFaultKinds, ...archiveFaultKinds] : sizeFaultKinds
  const faults = Array.from({ length: random.between(0, 4) }, () => generateFault(random, kinds, regionCount, chaosMs))
  if (!isCold(pattern) || random.withProbability(0.5)) return faults
  // A restore only happens if the primary stays down or returns without its data.
  const loss = generateFault(random, ['power-loss', 'disk-loss postgres'], regionCount, chaosMs)
  faults.push({ ...loss, aim: 'primary', variant: true })
  if (random.withProbability(0.7)) return faults
  // A stalled archive makes the restore lose more than max-loss.
  const begin = { atMs: Math.max(0, loss.begin.atMs - 8000), phase: null, delayMs: 0 }
  return [...faults, { ...loss, kind: 'container-pause objects', aim: 'primary', begin, forMs: 9000 }]
}
