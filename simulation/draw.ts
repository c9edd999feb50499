// A schedule from a seed: the options of a world, and the faults that will befall it. Drawn before anything runs, so that it can be
// printed, replayed and made smaller.
import { type PatternName, patterns } from '#protocol/patterns/patterns.ts'
import { Chance } from '#runtime/chance.ts'
import { drawPatternFaults, drawPolicy, withPattern } from './draw-pattern.ts'
import { drawFault } from './faults/draw-fault.ts'
import { type Fault, type FaultKind, faultKinds } from './faults/kinds.ts'
import { drawProbe } from './faults/probe.ts'

export interface Schedule {
  readonly seed: number
  /** The witness among them. */
  readonly regionCount: number
  /** The last of them votes only. */
  readonly hasWitness: boolean
  /** Each is at home in the region after that of the one before. */
  readonly dataSetCount: number
  /** Each but the first is held by so many regions, from its home on; null: by all. */
  readonly replicaCount: number | null
  /** The place of the data set at which faults are aimed. They hit all that run in the same containers. */
  readonly aimedAt: number
  readonly pattern: PatternName
  /** A list names regions by their places. */
  readonly failoverRegion: 'most-wal' | 'nearest' | 'capacity' | readonly number[]
  readonly commit: 'quorum' | 'async'
  readonly acceptDataLoss: boolean
  readonly maxLossMs: number
  readonly tickMs: number
  /** Mean time between the writes of one client area. */
  readonly writeEveryMs: number
  /** How much faster or slower than true each region's monotonic clock runs, parts per million. */
  readonly clockPpm: readonly number[]
  readonly chaosMs: number
  readonly faults: readonly Fault[]
  /** Regions that stay lost when all else is healed: writes must come back without them. */
  readonly rest: readonly number[]
  /** Once those are lost, the primary's Postgres crashes as well. */
  readonly restCrash: boolean
  /** Postgres removes WAL but for its last records, so many; null: none within a run. */
  readonly walKept: number | null
  /** What each region's monotonic clock shows at the start. */
  readonly clockOriginMs: readonly number[]
}

export interface DrawOptions {
  /** Null: drawn, mostly 3. */
  readonly regionCount: number | null
  readonly commit: 'quorum' | 'async' | null
  /** Absent: drawn. */
  readonly hasWitness?: boolean
  /** More than one needs `commit: quorum`. Absent: drawn where the regions are, else one. */
  readonly dataSetCount?: number | undefined
  /** It must fit the others (`misfit`). Absent: drawn where the regions are, else the usual one. */
  readonly pattern?: PatternName | undefined
}

/** Streams of chance: options and faults here, the run's own delays there. */
export const scheduleStream = 1
export const runStream = 2
const witnessStream = 3
const dataSetStream = 4
const fewStream = 5
const replicaStream = 6

const longestPpm = 500
const longestUptimeMs = 30 * 24 * 3_600_000
const fewestFaults = 3

export function drawSchedule(seed: number, asked: DrawOptions): Schedule {
  const options = withPattern(seed, asked)
  const { pattern } = options
  const chance = new Chance(seed, scheduleStream)
  const usual = chance.pick([3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7])
  const regionCount = options.regionCount ?? drawFew(seed, options.commit) ?? usual
  const mode = chance.is(0.3) ? 'async' : 'quorum'
  const commit = regionCount < 3 ? 'async' : (options.commit ?? mode)
  const chaosMs = chance.between(40_000, 46_000)
  const faults = chance.is(0.5)
    ? drawAround(chance, regionCount, commit, chaosMs)
    : drawSwarm(chance, regionCount, chaosMs)
  const survivable = Math.floor((regionCount - 1) / 2)
  const rest = chance
    .shuffle(Array.from({ length: regionCount }, (_, at) => at))
    .slice(0, chance.between(0, survivable))
  const hasWitness = drawWitness(seed, regionCount, options.hasWitness)
  const homes = patterns[pattern].usersHaveHomes === true ? { dataSetCount: regionCount - Number(hasWitness) } : {}
  return {
    seed,
    regionCount,
    hasWitness,
    replicaCount: drawReplicas(seed, regionCount, hasWitness),
    ...drawDataSets(seed, commit, { ...options, ...homes }),
    pattern,
    failoverRegion: drawPolicy(seed, regionCount, asked),
    commit,
    acceptDataLoss: commit === 'async' && chance.is(0.1),
    maxLossMs: chance.pick([0, 500, 5000, 60_000]),
    tickMs: chance.pick([25, 50, 100, 100]),
    writeEveryMs: chance.pick([150, 400, 1000, 1000]),
    clockPpm: Array.from({ length: regionCount }, () => (chance.is(0.5) ? 0 : chance.between(-longestPpm, longestPpm))),
    chaosMs,
    faults: [...faults, ...drawPatternFaults(seed, pattern, regionCount, chaosMs)].sort(
      (left, right) => left.begin.atMs - right.begin.atMs,
    ),
    rest,
    restCrash: chance.is(0.3),
    walKept: chance.is(0.3) ? chance.between(50, 400) : null,
    clockOriginMs: Array.from({ length: regionCount }, () => chance.pick([0, chance.between(0, longestUptimeMs)])),
  }
}

/** One region, or two without a witness: nobody can take over, and all must come back by itself. Such a world has `commit: async`. */
function drawFew(seed: number, commit: DrawOptions['commit']): number | null {
  const chance = new Chance(seed, fewStream)
  return commit !== 'quorum' && chance.is(0.04) ? chance.pick([1, 2]) : null
}

function drawDataSets(
  seed: number,
  commit: Schedule['commit'],
  options: DrawOptions,
): Pick<Schedule, 'dataSetCount' | 'aimedAt'> {
  const chance = new Chance(seed, dataSetStream)
  const hasSeveral = commit === 'quorum' && options.regionCount === null && chance.is(0.25)
  const dataSetCount = options.dataSetCount ?? (hasSeveral ? chance.pick([2, 2, 2, 2, 3, 4]) : 1)
  return { dataSetCount, aimedAt: chance.between(0, dataSetCount - 1) }
}

/** As a topology may state them: three at least, or two where there is a witness. */
function drawReplicas(seed: number, regionCount: number, hasWitness: boolean): number | null {
  const chance = new Chance(seed, replicaStream)
  const [fewest, all] = hasWitness ? [2, regionCount - 1] : [3, regionCount]
  return fewest < all && chance.is(0.7) ? chance.between(fewest, all - 1) : null
}

/** Beside an even number of Postgres. */
function drawWitness(seed: number, regionCount: number, hasWitness: boolean | undefined): boolean {
  return hasWitness ?? (regionCount % 2 === 1 && regionCount > 1 && new Chance(seed, witnessStream).is(0.2))
}

/** Faults that belong together, and others beside them where those are few. */
function drawAround(chance: Chance, regionCount: number, commit: Schedule['commit'], chaosMs: number): Fault[] {
  const faults = drawProbe(chance, regionCount, commit, chaosMs)
  while (faults.length < fewestFaults) faults.push(drawFault(chance, faultKinds, regionCount, chaosMs))
  return faults
}

/** Faults that have nothing to do with each other. */
function drawSwarm(chance: Chance, regionCount: number, chaosMs: number): Fault[] {
  const kinds = swarm(chance)
  const count = chance.pick([3, 3, 4, 4, 5, 6, 7, 8, 10, 12])
  return Array.from({ length: count }, () => drawFault(chance, kinds, regionCount, chaosMs))
}

/** Each schedule knows some kinds only: else every one would be the same mixture of all (Groce and others, "Swarm testing", 2012). */
function swarm(chance: Chance): readonly FaultKind[] {
  if (chance.is(0.2)) return faultKinds
  const count = chance.between(2, 8)
  return chance.shuffle(faultKinds).slice(0, count)
}
