// Checks the steps of a restore drill: `exec` with `restore`, and `start`.
import { claimsOf } from '#chaos/conflicts.ts'
import { describeStack } from '#extensions/registry.ts'
import { claimOn } from '#schema/faults/claims.ts'
import { isPermanent } from '#schema/faults/faults.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { allLeaves, isInRecoveryPlan, type LeafStep, precedes } from '#schema/runbook/runbook-steps.ts'
import { targetName } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { dormantServicesOf, listServices } from '#world/registry.ts'
import type { Problem } from '#schema/problem.ts'
import { nominalRoles, nominalTarget } from '../runbook/role-targets.ts'

/** The database members whose data survives all the faults in these steps. */
function intactMembers(topology: Topology, leaves: readonly LeafStep[]): readonly string[] {
  const claims = leaves
    .flatMap(({ step }) => step.fault ?? [])
    .filter((fault) => !fault.background && (fault.kind === 'disk-loss' || isPermanent(fault)))
    .flatMap((fault) => claimsOf(topology, nominalTarget(topology, fault)))
  const { members } = nominalRoles(topology)
  return members.filter((member) => !claims.includes(claimOn('dead')(member))).map(({ service }) => service)
}

function execProblem(runbook: Runbook, leaves: readonly LeafStep[], leaf: LeafStep): string | null {
  const { topology, objectives, load } = runbook
  const { restore, 'backup-within': backupMs } = leaf.step.exec!
  const isRollback = leaf.path[0] === 'rollback'
  const earlier = leaves.filter((other) => precedes(other, leaf))
  const intact = intactMembers(topology, earlier)
  if (!restore) {
    if (backupMs !== undefined) return '"backup-within" applies only to a restore. Add "restore: true", or remove it.'
    const hasLostAllData = intact.length === 0 && nominalRoles(topology).members.length > 0
    // The restore must be marked, or the RTO would end as soon as the empty database accepts writes.
    if (leaf.path[0] !== 'method' || !hasLostAllData || leaves.some(({ step }) => step.exec?.restore !== undefined))
      return null
    return 'every member has lost its data. Add "restore: true" to the step that restores it, or "restore: false" here.'
  }
  if (isInRecoveryPlan(leaf)) return 'a failover measures its own restore. Remove "restore".'
  if (isRollback) return 'a restore in the rollback is not measured. Move this step to the method.'
  if (describeStack(topology).isAvailabilityOnly || load.reads === 1 || load.workload !== 'set')
    return 'a restore is verified with unique keys. Use the set workload, with requests that write.'
  if (objectives.rpo === undefined)
    return 'a restore needs an rpo objective, or a stale backup would pass. Add one, such as "objectives: { rpo: 30s }".'
  // Accept a restore after any `exec` or `http` step, because that step may have deleted the data.
  if (intact.length === 0 || earlier.some(({ step }) => (step.exec ?? step.http) !== undefined)) return null
  return `the data of ${intact.join(', ')} still exists, so the backup would not be tested. First add a disk-loss or a permanent power-loss.`
}

/** Whether a `start` step names a service that normally runs, but that an earlier fault or fence may have stopped. */
function mayHaveStopped(runbook: Runbook, leaf: LeafStep, name: string): boolean {
  const names = listServices(runbook.topology)
    .filter(({ kind, isDormant }) => kind === 'stack' && !isDormant)
    .flatMap((service) => [service.hostname, targetName(service)])
  const stops = allLeaves(runbook).filter(({ step }) => (step.fault ?? step.fence) !== undefined)
  return names.includes(name) && stops.some((stop) => precedes(stop, leaf))
}

export function* restoreProblems(runbook: Runbook): Generator<Problem> {
  const leaves = allLeaves(runbook)
  const dormant = new Set(dormantServicesOf(runbook.topology).map(({ service }) => service))
  for (const leaf of leaves) {
    const { exec, start } = leaf.step
    const problem = exec && execProblem(runbook, leaves, leaf)
    if (problem) yield { path: [...leaf.path, 'exec'], message: problem }
    for (const [index, name] of start?.services.entries() ?? []) {
      if (dormant.delete(name) || mayHaveStopped(runbook, leaf, name)) continue
      const message = `${name} is not dormant at this step. List it under "dormant" in the topology, and start it once.`
      yield { path: [...leaf.path, 'start', 'services', index], message }
    }
  }
}
