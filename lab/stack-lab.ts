// A stack's optional settings for fuzzing and soak tests, and their defaults.
import type { z } from 'zod'
import { describeStack, stackOf } from '#harness/registry.ts'
import { sitesOf } from '#protocol/layout.ts'
import type { ActionSpec, runbook } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'
import { freeze, type GeneratedFault, isolateRegion, killService, linkDegrade, powerLoss } from './fuzz/faults.ts'
import type { StackInvariants } from './fuzz/invariant.ts'
import type { FuzzScenario } from './fuzz/scenario.ts'

export interface FaultGenerator {
  readonly kind: string
  /** Favors the topology's home region. */
  generate(random: SeededRandom, topology: Topology): GeneratedFault
}

export interface FuzzProfile {
  /** Changing their order changes what a seed produces. */
  readonly generators: readonly FaultGenerator[]
  readonly scenarios: readonly FuzzScenario[]
  /** Operator commands to send during faults. A repeated kind is more likely. */
  readonly commands: readonly ActionSpec['kind'][]
  /** May keep state from one run to the next. */
  readonly invariants?: StackInvariants
  /** Set if the primary does not return to the home region between runs. */
  readonly usesRoles: boolean
  /** Multiplies the times of a schedule, so that some faults outlast the stack's failure detection. */
  readonly timeScale: number
  readonly settings: Partial<Pick<z.input<typeof runbook>, 'topology' | 'objectives' | 'steady-state-hypothesis'>>
  /** Wait limits in ms. */
  readonly within: { readonly steady: number; readonly resynced: number }
  /** A longer run is inconclusive: either the world recovered too slowly or the machine is too small. */
  readonly maxRunMs: number
  /** Whether service must recover while all these faults are active. */
  mustSurvive(faults: readonly GeneratedFault['spec'][]): boolean
}

export interface StackLab<T extends Topology = Topology> {
  fuzzProfile(topology: T): FuzzProfile
}

/** Every fault of a schedule ends by this time, multiplied by the profile's `timeScale`. */
export const scheduleEndMs = 14_000

export function fuzzProfileOf(topology: Topology): FuzzProfile {
  return stackOf(topology).lab?.fuzzProfile(topology) ?? genericProfile(topology)
}

function genericProfile(topology: Topology): FuzzProfile {
  const { within, objectives } = describeStack(topology).defaults
  const timeScale = Math.max(1, Math.floor(within['failover-complete'] / scheduleEndMs))
  const linkFaults: readonly FaultGenerator[] = [
    { kind: 'partition', generate: isolateRegion },
    { kind: 'link-degrade', generate: linkDegrade },
  ]
  return {
    generators: [
      { kind: 'power-loss', generate: powerLoss },
      { kind: 'region-freeze', generate: freeze },
      { kind: 'container-kill', generate: killService },
      ...(sitesOf(topology).length > 1 ? linkFaults : []),
    ],
    scenarios: [],
    commands: describeStack(topology).commands,
    usesRoles: true,
    timeScale,
    settings: objectives.rpo === 0 ? { objectives: { rpo: '0s' } } : {},
    within,
    maxRunMs: timeScale * scheduleEndMs + within.steady + within.resynced,
    mustSurvive: () => false,
  }
}

/** A steady-state hypothesis in runbook syntax that tolerates the noise of a long run. Never stricter than the stack's own. */
export function longRunHypothesis(topology: Topology): { readonly 'success-rate': string; readonly p99: string } {
  const own = describeStack(topology).defaults['steady-state-hypothesis']
  const percent = Math.min(99, Number((100 * own['success-rate']).toFixed(3)))
  return { 'success-rate': `>= ${percent}%`, p99: `<= ${Math.max(1, own.p99 / 1000)}s` }
}
