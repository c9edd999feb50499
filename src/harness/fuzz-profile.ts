// A stack's additions to fuzzing and soak tests (src/tools/).
import type { Topology } from '#schema/topology.ts'
import type { SeededRandom } from '#util/random.ts'
import type { DataSetEvidence, FaultOpening, FuzzScript, GeneratedFault, InvariantCheck } from '#schema/fuzz.ts'
import type { ContainerWorld } from '#world/running-world.ts'

export type FuzzScenario = { readonly name: string } & (
  | { script(random: SeededRandom): FuzzScript }
  | { opening(random: SeededRandom): FaultOpening }
)

/** Observes a world from before a drill until it is disposed. */
export interface InvariantWatcher extends Disposable {
  /** Called if the drill ran to its end, before the world is reset. @param dataSets in the stack's order */
  check(dataSets: readonly DataSetEvidence[], random: SeededRandom): Promise<readonly InvariantCheck[]>
}

export interface FuzzInvariants {
  /** Includes those that scripts check. */
  readonly names: readonly string[]
  /** May keep state from one run to the next. */
  watch?(world: ContainerWorld, signal: AbortSignal): Promise<InvariantWatcher>
}

/** The part of `Stack` that `fuzz` and `soak` call. Without it, they generate faults as for any stack. */
export interface FuzzProfile<T extends Topology = Topology> {
  /** Returns the fault, another of its kind that is more interesting for this stack, or null to generate a new one. */
  refineFault?(topology: T, fault: GeneratedFault, random: SeededRandom): GeneratedFault | null
  /** Whether service must recover while all these faults are active. */
  mustSurvive?(topology: T, faults: readonly GeneratedFault['spec'][]): boolean
  fuzzScenarios?(topology: T): readonly FuzzScenario[]
  fuzzInvariants?(topology: T): FuzzInvariants
}
