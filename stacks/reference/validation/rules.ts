// Runbook validation that is specific to the reference stack.
import { allLeaves } from '#protocol/runbook-steps.ts'
import type { Problem } from '#harness/plugin.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { dataSetsOf } from '#services/shared/reference/data-set.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { checkEachHome, unloadedHomeProblems } from './pattern-problems.ts'

function unknownDataSets(runbook: Runbook<ReferenceTopology>): readonly Problem[] {
  const names = dataSetsOf(runbook.topology).map(({ name }) => name)
  const expected = `expected one of ${names.join(', ')}`
  return allLeaves(runbook).flatMap(({ path, step }) => {
    const name = step.action?.['data-set']
    if (name === undefined || names.includes(name)) return []
    return { path: [...path, 'action', 'data-set'], expected, found: JSON.stringify(name) }
  })
}

export function validateRunbook(
  runbook: Runbook<ReferenceTopology>,
  checkLoad: (part: Runbook['load']) => readonly Problem[],
): readonly Problem[] {
  return [...unknownDataSets(runbook), ...unloadedHomeProblems(runbook), ...checkEachHome(runbook, checkLoad)]
}
