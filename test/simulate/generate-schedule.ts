// Generates a schedule (world options and faults) from a seed. It is complete before the run starts, so that it can be
// printed, replayed and shrunk.
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import { SeededRandom } from '#util/random.ts'
import type { Schedule, ScheduleOptions } from './schedule.ts'
import { generateDisaster, generatePatternFaults, withPattern } from './generate-pattern.ts'
import { generateFault } from './faults/generate-fault.ts'
import { type Fault, type FaultKind, faultKinds } from './faults/kinds.ts'
import { generateCorrelatedFaults } from './faults/correlated.ts'

/** IDs of independent random streams. Changing one changes the result of every seed. */
export const scheduleStream = 1
export const runStream = 2
const witnessStream = 3
const dataSetStream = 4
const fewStream = 5

const maxDriftPpm = 500
const maxUptimeMs = 30 * 24 * 3_600_000
const minFaults = 3

export function generateSchedule(seed: number, requested: ScheduleOptions): Schedule {
  const options = withPattern(seed, requested)
  const { pattern } = options
  const random = new SeededRandom(seed, scheduleStream)
  const typicalCount = random.pick([3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7])
  const regionCount = options.regionCount ?? pickSmallRegionCount(seed, options.commit) ?? typicalCount
  const mode = random.withProbability(0.3) ? 'async' : 'quorum'
  const commit = regionCount < 3 ? 'async' : (options.commit ?? mode)
  const chaosMs = random.between(40_000, 46_000)
  const faults = random.withProbability(0.5)
    ? generatePaddedFaults(random, regionCount, commit, chaosMs)
    : generateIndependentFaults(random, regionCount, chaosMs)
  const survivable = Math.floor((regionCount - 1) / 2)
  const rest = random
    .shuffle(Array.from({ length: regionCount }, (_, at) => at))
    .slice(0, random.between(0, survivable))
  const hasWitness = pickWitness(seed, regionCount, options.hasWitness)
  const homes = patterns[pattern].usersHaveHomes === true ? { dataSetCount: regionCount - Number(hasWitness) } : {}
  return {
    seed,
    regionCount,
    hasWitness,
    ...generateDataSets(seed, commit, { ...options, ...homes }),
    pattern,
    commit,
    acceptDataLoss: commit === 'async' && random.withProbability(0.1),
    maxLossMs: random.pick([0, 500, 5000, 60_000]),
    tickMs: random.pick([25, 50, 100, 100]),
    writeEveryMs: random.pick([150, 400, 1000, 1000]),
    clockPpm: Array.from({ length: regionCount }, () =>
      random.withProbability(0.5) ? 0 : random.between(-maxDriftPpm, maxDriftPpm),
    ),
    chaosMs,
    faults: [...faults, ...generatePatternFaults(seed, pattern, regionCount, chaosMs)].sort(
      (left, right) => left.begin.atMs - right.begin.atMs,
    ),
    rest,
    restCrash: random.withProbability(0.3),
    disaster: generateDisaster(seed, requested),
    walKept: random.withProbability(0.3) ? random.between(50, 400) : null,
    clockOriginMs: Array.from({ length: regionCount }, () => random.pick([0, random.between(0, maxUptimeMs)])),
  }
}

/** Occasionally picks one region, or two without a witness. Such a world uses `commit: async` and cannot fail over. */
function pickSmallRegionCount(seed: number, commit: ScheduleOptions['commit']): number | null {
  const random = new SeededRandom(seed, fewStream)
  return commit !== 'quorum' && random.withProbability(0.04) ? random.pick([1, 2]) : null
}

function generateDataSets(
  seed: number,
  commit: Schedule['commit'],
  options: ScheduleOptions,
): Pick<Schedule, 'dataSetCount' | 'aimedAt'> {
  const random = new SeededRandom(seed, dataSetStream)
  const hasSeveral = commit === 'quorum' && options.regionCount === null && random.withProbability(0.25)
  const dataSetCount = options.dataSetCount ?? (hasSeveral ? random.pick([2, 2, 2, 2, 3, 4]) : 1)
  return { dataSetCount, aimedAt: random.between(0, dataSetCount - 1) }
}

/** A witness is only added to an even number of Postgres nodes. */
function pickWitness(seed: number, regionCount: number, hasWitness: boolean | undefined): boolean {
  return (
    hasWitness ??
    (regionCount % 2 === 1 && regionCount > 1 && new SeededRandom(seed, witnessStream).withProbability(0.2))
  )
}

/** Correlated faults, padded with independent ones up to the minimum count. */
function generatePaddedFaults(
  random: SeededRandom,
  regionCount: number,
  commit: Schedule['commit'],
  chaosMs: number,
): Fault[] {
  const faults = generateCorrelatedFaults(random, regionCount, commit, chaosMs)
  while (faults.length < minFaults) faults.push(generateFault(random, faultKinds, regionCount, chaosMs))
  return faults
}

function generateIndependentFaults(random: SeededRandom, regionCount: number, chaosMs: number): Fault[] {
  const kinds = swarm(random)
  const count = random.pick([3, 3, 4, 4, 5, 6, 7, 8, 10, 12])
  return Array.from({ length: count }, () => generateFault(random, kinds, regionCount, chaosMs))
}

/**
 * Limits most schedules to a random subset of fault kinds, for more diverse runs (Groce et al., "Swarm Testing", 2012).
 */
function swarm(random: SeededRandom): readonly FaultKind[] {
  if (random.withProbability(0.2)) return faultKinds
  const count = random.between(2, 8)
  return random.shuffle(faultKinds).slice(0, count)
}
