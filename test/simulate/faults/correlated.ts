// Generates correlated faults, such as a primary failure followed by faults on its successor or on the acting controller.
// Most safety rules only matter when two or three faults coincide, which independent faults rarely do.
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { SeededRandom } from '#util/random.ts'
import { generateFault } from './generate-fault.ts'
import { generateScenario } from './scenarios.ts'
import { type Fault, type FaultKind, faultKinds, type TargetRole } from './kinds.ts'

const primaryFaults: readonly FaultKind[] = [
  'power-loss',
  'power-loss',
  'container-kill postgres',
  'process-crash postgres',
  'container-pause postgres',
  'region-freeze',
  'partition region',
  'partition clients-stay',
  'partition clients-stay',
  'partition groups',
  'partition groups',
  'partition class',
  'slow-disk',
  'disk-loss postgres',
]

/** Faults that stall the controller running a move, or block its messages. */
const stalls: readonly FaultKind[] = [
  'container-pause controller',
  'container-pause controller',
  'container-kill controller',
  'partition one-way',
  'partition one-way',
  'partition pair',
  'partition region',
  'link-degrade',
  'lost-answers',
  'cpu-starvation',
  'cpu-starvation regions',
]

/** All kinds, weighted towards those that matter most during another fault. */
const companions: readonly FaultKind[] = [
  ...faultKinds,
  'power-loss',
  'power-loss',
  'container-kill postgres',
  'container-kill postgres',
  'disk-loss postgres',
  'process-crash postgres',
  'order failover',
  'order switchover',
  'cancel-waits',
  'terminate-waits',
  'container-pause gate',
  'clock-skew',
]

const aims: readonly TargetRole[] = ['site', 'primary', 'primary', 'struck', 'struck', 'standby', 'mover']
const movePhases = ['claiming', 'preparing', 'draining', 'fencing', 'fencing', 'promoting', 'promoting'] as const
const laterPhases = ['rebuilding', 'rebuilding', 'fencing', 'promoting', 'holding'] as const

export function generateCorrelatedFaults(
  random: SeededRandom,
  regionCount: number,
  commit: CommitMode,
  chaosMs: number,
): Fault[] {
  const kinds = random.shuffle(companions).slice(0, random.between(1, 5))
  const count = random.between(1, 3)
  const eachMs = Math.round((chaosMs * 0.8) / count)
  return Array.from({ length: count }, (_, at) => {
    const atMs = at * eachMs + random.between(1000, Math.max(1000, Math.round(eachMs / 2)))
    if (random.withProbability(0.5)) return generateScenario(random, regionCount, commit, atMs)
    return random.withProbability(0.7)
      ? failPrimary(random, kinds, regionCount, atMs)
      : stall(random, kinds, regionCount, atMs)
  }).flat()
}

function failPrimary(random: SeededRandom, kinds: readonly FaultKind[], regionCount: number, atMs: number): Fault[] {
  const lastsMs = random.logUniform(200, 8000)
  const generated = generateFault(random, primaryFaults, regionCount, atMs)
  const first: Fault = {
    ...generated,
    aim: 'primary',
    begin: { atMs, phase: null, delayMs: 0 },
    forMs: lastsMs,
    group: random.withProbability(0.7) ? [generated.site] : generated.group,
  }
  const later = Array.from({ length: random.between(1, 5) }, () =>
    accompany(random, kinds, regionCount, { atMs, lastsMs }),
  )
  const lagging = random.withProbability(0.3) ? [lag(random, regionCount, { atMs, lastsMs })] : []
  return [...lagging, first, ...later]
}

function accompany(
  random: SeededRandom,
  kinds: readonly FaultKind[],
  regionCount: number,
  { atMs, lastsMs }: { readonly atMs: number; readonly lastsMs: number },
): Fault {
  const generated = generateFault(random, kinds, regionCount, atMs)
  const phase = random.withProbability(0.3) ? random.pick(laterPhases) : null
  // Favor the end of the first fault, when the isolated region rejoins and catches up.
  const nearEnd = random.withProbability(0.4)
  const offsetMs = nearEnd ? lastsMs + random.between(-600, 600) : random.between(-300, lastsMs + 1500)
  return {
    ...generated,
    aim: random.pick(aims),
    begin: {
      atMs: Math.max(0, phase === null ? atMs + offsetMs : atMs),
      phase,
      delayMs: phase === null ? 0 : random.pick([0, random.between(1, 60), random.between(1, 800)]),
    },
  }
}

/** Delays one standby by several hundred milliseconds throughout the primary's fault. */
function lag(
  random: SeededRandom,
  regionCount: number,
  { atMs, lastsMs }: { readonly atMs: number; readonly lastsMs: number },
): Fault {
  const generated = generateFault(random, ['link-degrade'], regionCount, atMs)
  const beforeMs = Math.min(atMs, random.between(500, 3000))
  return {
    ...generated,
    begin: { atMs: atMs - beforeMs, phase: null, delayMs: 0 },
    forMs: beforeMs + lastsMs + random.between(0, 4000),
    trouble: { ...generated.trouble, loss: 0, delayMs: random.pick([200, 400, 1000]) },
    variant: random.withProbability(0.7),
  }
}

/** Starts a move and stalls its controller midway. Another controller may start a competing move. */
function stall(random: SeededRandom, kinds: readonly FaultKind[], regionCount: number, atMs: number): Fault[] {
  const trigger = random.pick([
    'order failover',
    'order switchover',
    'process-crash postgres',
    'power-loss',
    'container-kill postgres',
  ] as const)
  const first = generateFault(random, [trigger], regionCount, atMs)
  const held = generateFault(random, stalls, regionCount, atMs)
  const lastsMs = random.logUniform(200, 8000)
  const again = generateFault(random, ['order failover'], regionCount, atMs)
  const initialFault: Fault = {
    ...first,
    aim: trigger === 'order failover' || trigger === 'order switchover' ? 'site' : 'primary',
    begin: { atMs, phase: null, delayMs: 0 },
  }
  const stalled: Fault = {
    ...held,
    aim: 'mover',
    begin: {
      atMs,
      phase: random.pick(movePhases),
      delayMs: random.pick([0, random.between(1, 60), random.between(1, 200)]),
    },
    forMs: lastsMs,
  }
  const second: Fault = { ...again, begin: { atMs: atMs + random.between(200, 3000), phase: null, delayMs: 0 } }
  const later = Array.from({ length: random.between(0, 3) }, () =>
    accompany(random, kinds, regionCount, { atMs, lastsMs }),
  )
  return [initialFault, stalled, ...(random.withProbability(0.5) ? [second] : []), ...later]
}
