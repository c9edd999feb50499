// A stack's additions to fuzzing and soak tests (lab/).
import type { Topology } from '#protocol/topology.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'
import type {
  DataSetEvidence,
  FaultOpening,
  FuzzScript,
  GeneratedFault,
  InvariantCheck,
  RunbookInput,
} from '#protocol/fuzz.ts'
import type { ActionSpec } from '#protocol/runbook.ts'
import type { RunningWorld } from '#world/running-world.ts'

export type FuzzScenario = { readonly name: string } & (
  | { script(random: SeededRandom): FuzzScript }
  | { opening(random: SeededRandom): FaultOpening }
)

/** Observes a world from before a drill until it is disposed. */
export interface InvariantWatcher extends Disposable {
  /** Called if the drill ran to its end, before the world is reset. @param dataSets in the stack's order */
  check(dataSets: readonly DataSetEvidence[], random: SeededRandom): Promise<readonly InvariantCheck[]>
}

export interface FuzzProfile {
  /** Returns the fault, another of its kind that is more interesting for this stack, or null to generate a new one. */
  refine(fault: GeneratedFault, random: SeededRandom, topology: Topology): GeneratedFault | null
  /** Whether service must recover while all these faults are active. */
  mustSurvive(faults: readonly GeneratedFault['spec'][]): boolean
  readonly scenarios: readonly FuzzScenario[]
  /** Operator commands to send during faults. A repeated kind is more likely. */
  readonly commands: readonly ActionSpec['kind'][]
  /** `names` includes those that scripts check. `watch` may keep state from one run to the next. */
  readonly invariants: {
    readonly names: readonly string[]
    watch?(world: RunningWorld, signal: AbortSignal): Promise<InvariantWatcher>
  }
  readonly settings: Partial<Pick<RunbookInput, 'topology' | 'objectives' | 'steady-state-hypothesis'>>
  /** Time limits in ms. A run that exceeds `run` is inconclusive: the world recovered slowly, or the machine is small. */
  readonly within: { readonly steady: number; readonly resynced: number; readonly run: number }
}
