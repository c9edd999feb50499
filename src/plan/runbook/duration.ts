// Lower and upper bounds on the duration of runbook steps.
import type { Runbook, Step } from '#schema/runbook/runbook.ts'
import { methodLeaves, timeLimitOf } from '#schema/runbook/runbook-steps.ts'
import { runbooksToRun } from './cases.ts'

/** The drill's timeouts for healing, operator commands, the initial steady state, injection and final checks. */
const maxHealMs = 60_000
const maxCommandMs = 60_000
const maxSteadyMs = 30_000
const maxInjectMs = 15_000
const maxFinalChecksMs = 90_000 + 30_000

/** The steady state is evaluated over `lengthMs`, excluding the last `inFlightMs`, whose operations may be unfinished. */
export const steadyWindow = { lengthMs: 3000, inFlightMs: 1000 } as const

function totalMs(steps: readonly Step[], msOf: (step: Step) => number): number {
  let total = 0
  for (const step of steps) {
    if (step.skipped !== undefined) continue
    if (step.parallel === undefined) total += msOf(step)
    else total += Math.max(...step.parallel.map((branch) => totalMs([branch].flat(), msOf)))
  }
  return total
}

function longestMs(step: Step): number {
  if (step.fault !== undefined) return maxInjectMs
  if (step.heal !== undefined) return maxHealMs
  if (step.action?.wait === true) return maxCommandMs
  return timeLimitOf(step) ?? 0
}

/** The total of the hold durations and wait-for timeouts. */
export function watchedMs(steps: readonly Step[]): number {
  return totalMs(steps, (step) => step.hold ?? step['wait-for']?.within ?? 0)
}

/**
 * How long to wait before the first step, so that a backup can capture the marker keys. A backup that still lacks them
 * after this time counts as too old.
 */
export function backupWaitMs(runbook: Runbook): number {
  // A case at rest brings firedrill's own transfers up to date.
  if (runbook.topology.backupWithinMs !== undefined) return runbook.case?.isAtRest ? 0 : runbook.topology.backupWithinMs
  const restores = methodLeaves(runbook).flatMap(({ step: { exec } }) => (exec?.restore ? exec : []))
  if (restores.length === 0) return 0
  const stated = restores.flatMap((exec) => exec['backup-within'] ?? [])
  return stated.length > 0 ? Math.max(...stated) : (runbook.objectives.rpo ?? 0)
}

/** How long the whole drill takes, from the first operation to the verdict, without the time for approvals. */
export function durationOf(runbook: Runbook): { readonly minMs: number; readonly maxMs: number } {
  const drills = runbooksToRun(runbook)
  const steps = drills.flatMap((drill) => [
    { hold: backupWaitMs(drill) },
    ...drill.method,
    ...(drill.backup ?? []),
    ...(drill.failover ?? []),
    ...drill.rollback,
  ])
  return {
    minMs: totalMs(steps, ({ hold = 0, until }) => (until === undefined ? hold : 0)),
    maxMs: totalMs(steps, longestMs) + drills.length * (maxSteadyMs + maxFinalChecksMs),
  }
}
