// The pattern of a schedule, its policy for the failover region, and the faults that only a pattern has. From a stream of chance of their
// own: what else a seed draws stays as it is.
import { isCold, type PatternName, patternNames, patterns, usualPattern } from '#protocol/patterns/patterns.ts'
import { Chance } from '#runtime/chance.ts'
import type { DrawOptions, Schedule } from './draw.ts'
import { drawFault } from './faults/draw-fault.ts'
import { archiveFaultKinds, type Fault, sizeFaultKinds } from './faults/kinds.ts'

const patternStream = 7
const policyStream = 8
const faultStream = 9

/** Why no world has this pattern beside these options, as the end of a sentence; null: one has. */
export function misfit(pattern: PatternName, { regionCount, commit, dataSetCount }: DrawOptions): string | null {
  const { standby, usersHaveHomes = false } = patterns[pattern]
  if (standby === null && !usersHaveHomes) return null
  if (regionCount === 1) return 'more than one region'
  if (isCold(pattern) && commit === 'quorum') return 'commit: async'
  if (!usersHaveHomes) return (dataSetCount ?? 1) > 1 ? 'one data set' : null
  if (dataSetCount !== undefined) return 'a data set for each region, and no other number'
  if (commit === 'async') return 'commit: quorum'
  return (regionCount ?? 3) > 3 ? 'a client area near each region, and there are three' : null
}

/** The options with a pattern, and with what it implies. */
export function withPattern(seed: number, options: DrawOptions): DrawOptions & { readonly pattern: PatternName } {
  const chance = new Chance(seed, patternStream)
  const fitting = patternNames.filter((each) => misfit(each, options) === null)
  const pattern =
    options.pattern ?? (options.regionCount === null && chance.is(0.3) ? chance.pick(fitting) : usualPattern)
  const { standby, usersHaveHomes = false } = patterns[pattern]
  if (usersHaveHomes) return { ...options, pattern, regionCount: 3, commit: 'quorum' }
  if (standby === null) return { ...options, pattern }
  const regionCount = options.regionCount ?? chance.pick([3, 3, 3, 3, 4, 5])
  return { ...options, pattern, regionCount, commit: isCold(pattern) ? 'async' : options.commit, dataSetCount: 1 }
}

/** A search that fixes the regions and no pattern has no policy: those of the mutations are such. */
export function drawPolicy(seed: number, regionCount: number, asked: DrawOptions): Schedule['failoverRegion'] {
  if (asked.regionCount !== null && asked.pattern === undefined) return 'most-wal'
  const chance = new Chance(seed, policyStream)
  const list = chance.shuffle(Array.from({ length: regionCount }, (_, at) => at))
  const listed = list.slice(0, chance.between(1, regionCount))
  return chance.pick<Schedule['failoverRegion']>(['most-wal', 'most-wal', 'nearest', 'capacity', listed])
}

export function drawPatternFaults(seed: number, pattern: PatternName, regionCount: number, chaosMs: number): Fault[] {
  if (patterns[pattern].standby === null) return []
  const chance = new Chance(seed, faultStream)
  const kinds = isCold(pattern) ? [...sizeFaultKinds, ...archiveFaultKinds] : sizeFaultKinds
  const faults = Array.from({ length: chance.between(0, 4) }, () => drawFault(chance, kinds, regionCount, chaosMs))
  if (!isCold(pattern) || chance.is(0.5)) return faults
  // Only a primary that stays away, or is back without its data, makes anybody restore.
  const loss = drawFault(chance, ['power-loss', 'disk-loss postgres'], regionCount, chaosMs)
  return [...faults, { ...loss, aim: 'primary', variant: true }]
}
