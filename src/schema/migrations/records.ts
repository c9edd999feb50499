// Shared by the migrations of records.
import type { StoredJson } from './migration.ts'

interface FormerStep {
  start?: { service?: string; services?: string[] }
  exec?: { restore?: boolean }
  parallel?: (FormerStep | FormerStep[])[]
}

/** The steps, and those in their parallel branches. */
export function stepsIn(steps: readonly FormerStep[]): readonly FormerStep[] {
  return steps.flatMap((step) => [step, ...stepsIn(step.parallel?.flat() ?? [])])
}

/** One data set. The first is at the top level of record.json. */
export interface FormerRecord {
  runbook: StoredJson & { topology: StoredJson; method: FormerStep[] }
  evidence: StoredJson & { gaps?: Record<string, object> }
  otherDataSets?: FormerRecord[]
}

/**
 * States that rules lack evidence, so that they are unknown instead of passing.
 * @param subject completes "the release that ran this drill did not record …"
 */
export function addGap(
  { evidence }: FormerRecord,
  extent: 'partial' | 'total',
  subject: string,
  rules: readonly string[],
): void {
  evidence.gaps = { ...evidence.gaps, ...Object.fromEntries(rules.map((rule) => [rule, { extent, subject }])) }
}
