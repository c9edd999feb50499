// A stack's additions to fuzzing and soak tests (src/experiments/).
import type { Topology } from '#schema/topology/topology.ts'
import type { SeededRandom } from '#util/random.ts'
import type { FaultOpening, FuzzScript, GeneratedFault } from '#schema/runbook/fuzz.ts'

export type FuzzScenario = { readonly name: string } & (
  | { script(random: SeededRandom): FuzzScript }
  | { opening(random: SeededRandom): FaultOpening }
)

/** The part of `Stack` that `fuzz` and `soak` call. Without it, they generate faults as for any stack. */
export interface FuzzProfile<T extends Topology = Topology> {
  /** Returns the fault, another of its kind that is more interesting for this stack, or null to generate a new one. */
  refineFault?(topology: T, fault: GeneratedFault, random: SeededRandom): GeneratedFault | null
  /** Whether service must recover while all these faults are active. */
  mustSurvive?(topology: T, faults: readonly GeneratedFault['spec'][]): boolean
  fuzzScenarios?(topology: T): readonly FuzzScenario[]
}
