// Shared by the rules that judge `record.evidence`, which only a running world can supply.
import type { DrillRecord } from '../measure/record.ts'
import { type Outcome, unknown } from './rule.ts'

/** A drill that ended early may lack evidence. `drill-complete` already keeps it from passing. */
export function whyNotCollected({ interruption }: DrillRecord, evidence: unknown): string | null {
  return evidence === undefined && interruption !== null ? 'the drill ended early' : null
}

/** The hint about a runbook's steps, unless firedrill generated them, as in a map or a built-in case. */
export function stepHint({ runbook }: DrillRecord, hint: string, instead = 'repeat the case'): string {
  return runbook.map === undefined && runbook.case?.kind === undefined ? hint : instead
}

/** The outcome if any other drill lacks it. */
export function notRecorded(): Outcome {
  return unknown('the evidence is missing from the record')
}
