// A stack's optional settings for fuzzing and soak tests, and their defaults.
import { describeStack, stackOf, supportedCommands } from '#harness/registry.ts'
import { sitesOf } from '#protocol/layout.ts'
import type { Topology } from '#protocol/topology.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'
import type { Fault } from '#chaos/fault.ts'
import type { GeneratedFault } from '#protocol/fuzz.ts'
import type { FuzzProfile } from '#harness/fuzz-profile.ts'
import { supportedFaults } from '#chaos/library.ts'
import { parseFault } from '#chaos/fault-schema.ts'

/** Every fault of a schedule ends by this time, multiplied by the profile's `timeScale`. */
export const scheduleEndMs = 14_000

export interface CompleteProfile extends FuzzProfile {
  /** The kinds to generate. Changing their order changes what a seed produces. */
  readonly generators: readonly Fault[]
  /** Set if the primary does not return to the home region between runs. */
  readonly usesRoles: boolean
  /** Multiplies the times of a schedule, so that some faults outlast the stack's failure detection. */
  readonly timeScale: number
}

export function fuzzProfileOf(topology: Topology): CompleteProfile {
  const { defaults } = describeStack(topology)
  const commands = supportedCommands(topology)
  const hasLinks = sitesOf(topology).length > 1
  const generators = supportedFaults(topology).filter(
    (fault) => fault.generate !== undefined && (hasLinks || fault.cuts === undefined),
  )
  const usesRoles = !commands.includes('failback')
  const own = stackOf(topology).fuzzProfile?.(topology)
  if (own !== undefined) return { ...own, generators, usesRoles, timeScale: 1 }
  const { steady, resynced } = defaults.within
  const timeScale = Math.max(1, Math.floor(defaults.within['failover-complete'] / scheduleEndMs))
  return {
    generators,
    usesRoles,
    timeScale,
    refine: (fault) => fault,
    mustSurvive: () => false,
    scenarios: [],
    commands,
    invariants: { names: [] },
    settings: defaults.objectives.rpo === 0 ? { objectives: { rpo: '0s' } } : {},
    within: { steady, resynced, run: timeScale * scheduleEndMs + steady + resynced },
  }
}

/** Returns null if the result does not suit the topology, such as a cut between the regions of a single-region world. */
export function generateFault(
  kind: Fault,
  random: SeededRandom,
  topology: Topology,
  profile: FuzzProfile,
): GeneratedFault | null {
  const generated = kind.generate?.(random, topology)
  const fault = generated === undefined ? null : profile.refine(generated, random, topology)
  if (fault === null) return null
  const errors = kind.validate?.(topology, parseFault({ id: 'generated', ...fault.spec })) ?? []
  return errors.length === 0 ? fault : null
}

/** A steady-state hypothesis in runbook syntax that tolerates the noise of a long run. Never stricter than the stack's own. */
export function longRunHypothesis(topology: Topology): { readonly 'success-rate': string; readonly p99: string } {
  const own = describeStack(topology).defaults['steady-state-hypothesis']
  const percent = Math.min(99, Number((100 * own['success-rate']).toFixed(3)))
  return { 'success-rate': `>= ${percent}%`, p99: `<= ${Math.max(1, own.p99 / 1000)}s` }
}
