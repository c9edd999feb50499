// Lets the marker keys reach the backup or the standby before the first fault, because no RPO allows their loss.
import { backupWaitMs } from '#plan/runbook/duration.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { methodLeaves } from '#schema/runbook/runbook-steps.ts'
import { formatMs } from '#schema/values.ts'
import { pause, throwIfInterrupted } from '#util/wait.ts'
import type { LiveJudge } from '../live/live-judge.ts'
import type { StepsContext } from './steps-context.ts'

interface Steps {
  readonly judge: Pick<LiveJudge, 'evidence'>
}

/**
 * Whether firedrill may start its own transfers instead of waiting for them. It must not if their interval exceeds the
 * RPO, because a transfer just before the fault would meet it anyway.
 */
export function mayFlushTransfers(runbook: Runbook): boolean {
  const { hasManualFailover = false, backupWithinMs = 0 } = runbook.topology
  const hasUsersBackup = methodLeaves(runbook).some(({ step }) => step.exec?.restore)
  const meetsObjective = backupWithinMs <= (runbook.objectives.rpo ?? Infinity)
  return hasManualFailover && meetsObjective && !hasUsersBackup && !runbook.case?.isAtRest
}

async function flush({ observations, progress }: StepsContext, steps: Steps, signal: AbortSignal): Promise<void> {
  const transfers = observations.find((observation) => observation.flushTransfers !== undefined)
  // The judge finds out what a transfer that fails has left out.
  const haveArrived = await progress.step('Transfer the marker keys', async () =>
    transfers?.flushTransfers?.(signal).catch(() => false),
  )
  throwIfInterrupted(signal)
  if (haveArrived) steps.judge.evidence.haveMarkersArrived = true
}

/** Starts firedrill's own transfers, and otherwise waits for as long as a backup may take. @throws Interrupted */
export async function transferMarkers(context: StepsContext, steps: Steps, signal: AbortSignal): Promise<void> {
  const { runbook, progress } = context
  const backupMs = backupWaitMs(runbook)
  const dueMs = performance.now() + backupMs
  if (mayFlushTransfers(runbook)) await flush(context, steps, signal)
  if (steps.judge.evidence.haveMarkersArrived) return
  const remainingMs = dueMs - performance.now()
  if (remainingMs > 0)
    await progress.step(`Wait ${formatMs(backupMs)} for a backup of the marker keys`, () => pause(remainingMs, signal))
}
