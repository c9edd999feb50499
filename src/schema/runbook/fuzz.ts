// The parts of a generated drill, in runbook syntax so that it can be saved and replayed.
import type { z } from 'zod'
import type { FaultSettings } from '../faults/faults.ts'
import type { runbook } from './runbook.ts'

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
  /** Omits the rule `rpo`. The safety rules still apply. */
  readonly mayLoseData?: boolean
}

/** Fixed steps, to which no random faults are added. */
export interface FuzzScript {
  readonly steps: readonly StepInput[]
  readonly rollback: NonNullable<RunbookInput['rollback']>
}
