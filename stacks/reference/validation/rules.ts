// Runbook validation that is specific to the reference stack.
import type { LeafStep } from '#harness/runbook/method.ts'
import type { Problem } from '#harness/runbook/problems.ts'
import { hasRole, nominalTarget } from '#harness/runbook/role-targets.ts'
import type { RunbookRules } from '#harness/runbook/rules.ts'
import { otherRegions } from '#protocol/layout.ts'
import { dataSetsOf } from '#services/shared/reference/data-set.ts'
import { defaultPattern } from '#services/shared/reference/patterns/patterns.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import { standbyConflict } from '../faults/standby-claims.ts'
import { blockedStepProblems } from './blocked-steps.ts'
import { loadCapacityProblems } from './capacity.ts'
import { losesQuorumOfDisks, lostPostgresDisks } from './lost-disks.ts'
import { minLatencyProblems } from './min-latency.ts'
import { checkEachHome, unloadedHomeProblems } from './pattern-problems.ts'

function stepProblems(
  { path, step: { fault, action } }: LeafStep,
  runbook: Runbook<ReferenceTopology>,
  primary: Region,
): readonly Problem[] {
  const { topology } = runbook
  if (fault !== undefined) {
    const standbys = otherRegions(topology, hasRole(fault) ? topology.home : primary)
    const conflict = standbyConflict(topology, standbys, nominalTarget(topology, fault))
    if (conflict === null) return []
    const message = `${JSON.stringify(fault.target)} cannot be targeted: ${conflict}. Choose a target at full size, or use pattern: ${defaultPattern}.`
    return [{ path: [...path, 'fault', 'target'], message }]
  }
  if (action?.kind === 'failover' && action.force === true)
    return [{ path: [...path, 'action', 'force'], message: 'a failover is always forced. Remove "force".' }]
  if (action?.['accept-data-loss'] !== true) return []
  if (action.kind === 'failover' && (topology.commit === 'async' || lostPostgresDisks(runbook).size > 0)) return []
  const message = `this ${action.kind} with commit: ${topology.commit} cannot lose data. Use accept-data-loss only on a failover with commit: async or after the loss of a Postgres disk.`
  return [{ path: [...path, 'action', 'accept-data-loss'], message }]
}

function impossibleLossProblems(runbook: Runbook<ReferenceTopology>): readonly Problem[] {
  const { objectives, topology, load } = runbook
  // The generic checks report a conflict with `rpo` or with the load.
  if (objectives['lost-writes'] === undefined || objectives.rpo === 0 || load.reads === 1) return []
  if (topology.commit === 'async' || losesQuorumOfDisks(runbook)) return []
  const message =
    'this drill cannot lose acknowledged writes. Use commit: async, pattern: cold-standby, or disk-loss on a majority of Postgres nodes.'
  return [{ path: ['objectives', 'lost-writes'], message }]
}

export const referenceRules: RunbookRules<ReferenceTopology> = {
  optionalParts: new Map([['objects', 'object stores (set topology.backups to true)']]),
  dataSets: dataSetsOf,
  isRegionDown: (isStopped) => ['app', 'gate'].some(isStopped) && ['postgres', 'etcd', 'controller'].every(isStopped),
  stepProblems,
  blockedStepProblems,
  loadProblems: (runbook, measurability) => [
    ...unloadedHomeProblems(runbook),
    ...checkEachHome(runbook, (part) => [
      ...impossibleLossProblems(part),
      ...measurability(part),
      ...minLatencyProblems(part),
    ]),
    ...loadCapacityProblems(runbook),
  ],
}
