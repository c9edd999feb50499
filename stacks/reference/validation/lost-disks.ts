// Finds the Postgres disks that a runbook destroys. Only disk loss can lose acknowledged writes with `commit: quorum`.
import { parseOrDefault, servicesOf } from '#chaos/proof/targets.ts'
import { targetName } from '#protocol/service.ts'
import { majorityOf } from '#protocol/layout.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { isPair, type ReferenceTopology } from '#services/shared/reference/topology.ts'
import { methodLeaves } from '#harness/runbook/method.ts'
import { nominalTarget } from '#harness/runbook/role-targets.ts'
import { faultOf } from '#chaos/library.ts'

/** Returns host names such as `postgres.a`. */
export function lostPostgresDisks(runbook: Runbook<ReferenceTopology>): ReadonlySet<string> {
  const taken = methodLeaves(runbook).flatMap(({ step: { fault } }) =>
    fault !== undefined && faultOf(runbook.topology, fault.kind).destroysDisks === true
      ? parseOrDefault(
          () => servicesOf(runbook.topology, nominalTarget(runbook.topology, fault).target).map(targetName),
          [],
        )
      : [],
  )
  return new Set(taken.filter((name) => name.startsWith('postgres.')))
}

/** Whether the runbook destroys enough disks to lose every copy of an acknowledged write. */
export function losesQuorumOfDisks(runbook: Runbook<ReferenceTopology>): boolean {
  const { regions, commit } = runbook.topology
  // With two regions, the primary may have committed without its standby.
  return lostPostgresDisks(runbook).size >= (isPair(regions, commit) ? 1 : majorityOf(runbook.topology))
}
