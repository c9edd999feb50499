// The parts of a generated drill, in runbook syntax so that it can be saved and replayed, and the results of its checks.
import type { z } from 'zod'
import type { runbook } from './runbook.ts'
import type { FaultSettings } from './faults.ts'
import type { Journal, Verdict } from './journal.ts'
import type { Operation } from './operation.ts'

export type RunbookInput = z.input<typeof runbook>

export type StepInput = RunbookInput['method'][number]

export interface GeneratedFault {
  readonly spec: FaultSettings & { readonly kind: string }
  /** Time from injection to heal. */
  readonly lastsMs: number
}

/** The first faults of a run, to which random faults and commands are added. */
export interface FaultOpening {
  readonly faults: readonly (GeneratedFault & { readonly fromMs: number })[]
  /** Removes the objectives. The drill's safety checks still apply. */
  readonly mayLoseData?: boolean
}

/** Fixed steps, to which no random faults are added. */
export interface FuzzScript {
  readonly steps: readonly StepInput[]
  readonly rollback: NonNullable<RunbookInput['rollback']>
  readonly check: (dataSets: readonly DataSetEvidence[]) => readonly InvariantCheck[]
}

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
