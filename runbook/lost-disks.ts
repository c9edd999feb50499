// Finds the Postgres disks that a runbook destroys. Only disk loss can lose acknowledged writes with `commit: quorum`.
import { handlerOf } from '#chaos/library.ts'
import { formatTargetName, servicesOf, parseOrDefault } from '#chaos/proof/targets.ts'
import { majorityOf } from '#protocol/layout.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { isPair } from '#protocol/topology.ts'
import { methodLeaves } from './method.ts'

/** Returns host names such as `postgres.a`. */
export function lostPostgresDisks(runbook: Runbook): ReadonlySet<string> {
  const taken = methodLeaves(runbook).flatMap(({ step: { fault } }) =>
    fault !== undefined && handlerOf(fault.kind).destroysDisks === true
      ? parseOrDefault(() => servicesOf(runbook.topology, fault.target).map(formatTargetName), [])
      : [],
  )
  return new Set(taken.filter((name) => name.startsWith('postgres.')))
}

/** Whether the runbook destroys enough disks to lose every copy of an acknowledged write. */
export function losesQuorumOfDisks(runbook: Runbook): boolean {
  const { regions, commit } = runbook.topology
  // With two regions, the primary may have committed without its standby.
  return lostPostgresDisks(runbook).size >= (isPair(regions, commit) ? 1 : majorityOf(runbook.topology))
}
