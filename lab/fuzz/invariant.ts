// Invariants that the fuzzer checks in addition to a drill's own objectives and checks.
import { dataSetFolder, operationsOf, readJournal } from '#harness/report/past-drill.ts'
import type { DrillResult } from '#harness/drill/run-drill.ts'
import type { Journal, Verdict } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { SeededRandom } from '#runtime/seeded-random.ts'
import type { RunningWorld } from '#world/running-world.ts'

/** The result of checking an invariant once. */
export interface InvariantCheck {
  readonly invariant: string
  /** The case under which the summary counts it, such as `by time`. */
  readonly variant: string
  readonly status: Verdict
  readonly reason: string
}

export interface DataSetEvidence {
  readonly journal: Pick<Journal, 'drill' | 'steps' | 'epochs' | 'faults' | 'lost' | 'requests'>
  readonly operations: readonly Operation[]
}

/** Observes a world from before a drill until it is disposed. */
export interface InvariantWatcher extends Disposable {
  /** Called if the drill ran to its end, before the world is reset. @param dataSets in the stack's order */
  check(dataSets: readonly DataSetEvidence[], random: SeededRandom): Promise<readonly InvariantCheck[]>
}

export interface StackInvariants {
  readonly names: readonly string[]
  watch(world: RunningWorld, signal: AbortSignal): Promise<InvariantWatcher>
}

export function readEvidence({ folder, journal }: DrillResult): Promise<readonly DataSetEvidence[]> {
  const others = Object.keys(journal.dataSets ?? {})
    .slice(1)
    .map((name) => dataSetFolder(folder, name))
  return Array.fromAsync([folder, ...others], async (path) => ({
    journal: await readJournal(path),
    operations: await Array.fromAsync(operationsOf(path)),
  }))
}
