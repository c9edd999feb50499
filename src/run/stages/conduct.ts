// Runs the part of a drill that has the steps, under load or at rest.
import type { LoadOutcome } from '#extensions/observer.ts'
import type { ExecutionContext } from '../context.ts'
import { rest } from './at-rest.ts'
import { faultMonitoring } from './under-load/fault-monitoring.ts'
import { guards } from './under-load/guards.ts'
import { loadGeneration } from './under-load/load.ts'
import { method } from './under-load/method.ts'
import { observation } from './under-load/observation.ts'
import { rollback } from './under-load/rollback.ts'
import { runStages } from './under-load/stage.ts'

/** They are set up in this order, and torn down in reverse. */
const stages = [observation, faultMonitoring, loadGeneration, rollback, guards, method]
const stagesAtRest = [observation, faultMonitoring, rest, rollback, method]

/** Runs the method. Then rolls back, heals the faults and stops the load, even on failure, unless the lock was lost. */
export async function conduct(run: ExecutionContext): Promise<LoadOutcome> {
  const { evidence, interruptions } = await runStages(
    run.options.loaded.runbook.case?.isAtRest ? stagesAtRest : stages,
    run,
  )
  const outcome = { evidence: { ...run.steps.judge.evidence, ...evidence }, interruptions }
  for (const observed of run.observations) await observed.conclude?.(outcome)
  return outcome
}
