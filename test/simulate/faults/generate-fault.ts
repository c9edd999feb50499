// Generates one random fault, including the parameters of every kind.
import type { SeededRandom } from '#util/random.ts'
import { linkClasses } from '../network.ts'
import { phases } from '../phases.ts'
import type { Fault, FaultKind } from './kinds.ts'

export function generateFault(
  random: SeededRandom,
  kinds: readonly FaultKind[],
  regionCount: number,
  chaosMs: number,
): Fault {
  const kind = random.pick(kinds)
  const site = random.between(0, regionCount - 1)
  const waitsForPhase = random.withProbability(0.4)
  return {
    kind,
    aim: 'site',
    begin: {
      atMs: random.between(0, Math.round(chaosMs * 0.8)),
      phase: waitsForPhase ? random.pick(phases) : null,
      delayMs: waitsForPhase ? random.pick([0, 0, random.between(1, 60), random.between(1, 500)]) : 0,
    },
    forMs: random.withProbability(0.1) ? random.logUniform(15_000, 40_000) : random.logUniform(40, 12_000),
    site,
    other: (site + random.between(1, regionCount - 1)) % regionCount,
    group: random
      .shuffle(Array.from({ length: regionCount }, (_, at) => at))
      .slice(0, random.between(1, regionCount - 1)),
    linkClass: random.withProbability(0.6) ? null : random.pick(linkClasses),
    trouble: {
      loss: random.pick([0, 0.05, 0.3, 0.8]),
      delayMs: random.pick([0, 50, 300, 1500]),
      jitterMs: random.pick([0, 20, 200, 1000]),
      duplicates: random.pick([0, 0.2]),
    },
    amountMs: random.logUniform(10, 5000),
    variant: random.withProbability(0.5),
  }
}
