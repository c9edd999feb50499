import { findKernelObstacle } from '#chaos/inject.ts'
import { FaultImpossible } from '#chaos/fault.ts'
import { runbooksToRun } from '#plan/runbook/cases.ts'
import { allLeaves } from '#schema/runbook/runbook-steps.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { DrillOptions } from './run-drill.ts'

async function findObstacle(world: RunningWorld, runbook: Runbook): Promise<string | null> {
  for (const { fault, skipped } of allLeaves(runbook).map(({ step }) => step)) {
    const obstacle = fault && skipped === undefined ? await findKernelObstacle(world, fault) : null
    if (obstacle !== null) return `${obstacle} (see firedrill doctor)`
  }
  return null
}

/**
 * Finds the cases with a fault that the host's kernel does not support, and returns the reason by case name.
 * @throws FaultImpossible if no other case is left to run
 */
export async function findKernelObstacles({ world, loaded }: DrillOptions): Promise<ReadonlyMap<string, string>> {
  const runbooks = runbooksToRun(loaded.runbook)
  const obstacles = new Map<string, string>()
  for (const runbook of runbooks) {
    const obstacle = await findObstacle(world, runbook)
    if (obstacle !== null) obstacles.set(runbook.case?.name ?? loaded.name, obstacle)
  }
  if (obstacles.size === 0 || obstacles.size < runbooks.length) return obstacles
  const reasons = [...new Set(obstacles.values())].join('; ')
  throw new FaultImpossible(`${[...obstacles.keys()].join(', ')} cannot be tested: ${reasons}`)
}
