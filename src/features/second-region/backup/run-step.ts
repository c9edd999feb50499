// Runs one step of a plan beside the runbook's method: a step of the backup, or one that loads a real backup.
import type { ComposeWorld } from '#compose/health.ts'
import { redactStep } from '#evidence/redaction.ts'
import type { DrillScope } from '#run/drill-scope.ts'
import { type ExecTools, prepareCustomStep, runCustomStep, summarizeCustomStep } from '#run/steps/custom-steps.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import { wanTarget } from '#schema/topology/service.ts'
import { lastLines } from '#util/child-process.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import type { TimedStep } from '../results.ts'

/** Runs an `exec`, an `http` or a `start`. @throws Interrupted, TargetUnresolved */
export async function runTimedStep(scope: DrillScope, step: SingleStep, tools: ExecTools): Promise<TimedStep> {
  const { redact, signal } = scope
  const custom = await prepareCustomStep(scope.run.steps.scopeOf('backup'), step, { mayUseCopy: true, ...tools })
  const beganMs = performance.now()
  const { output, failed } = await runCustomStep(custom, redact, signal)
  throwIfInterrupted(signal)
  const timed = { title: titleOf(redactStep(step, redact)), ms: Math.round(performance.now() - beganMs) }
  return failed === null ? timed : { ...timed, failed: summarizeCustomStep(custom.target, output, failed) }
}

/** The free space of the disk on which Docker keeps the volumes. */
export async function readFreeBytes(world: ComposeWorld): Promise<number> {
  const { stdout } = await world.exec(wanTarget, ['df', '-B1', '--output=avail', '/'])
  return Number(lastLines(stdout, 1))
}
