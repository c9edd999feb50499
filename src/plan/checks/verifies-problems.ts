// Checks the steps that verify a worker.
import { targetableServices } from '#chaos/proof/targets.ts'
import type { Problem } from '#schema/problem.ts'
import type { Runbook, SingleStep } from '#schema/runbook/runbook.ts'
import { allLeaves, failoverLeaves, precedes } from '#schema/runbook/runbook-steps.ts'
import { withoutReplicaNumber } from '#schema/topology/service.ts'
import { unknownAmong } from '../topology/site-names.ts'

const handsOver = ({ fence, start, drain }: SingleStep): boolean => (fence ?? start ?? drain) !== undefined

export function* verifiesProblems(runbook: Runbook): Generator<Problem> {
  const services = targetableServices(runbook.topology).map(({ service }) => service)
  const names = [...new Set(services.flatMap((name) => [withoutReplicaNumber(name), name]))]
  const handover = failoverLeaves(runbook).findLast(({ step }) => handsOver(step))
  for (const leaf of allLeaves(runbook)) {
    const { verifies } = leaf.step
    if (verifies === undefined) continue
    const path = [...leaf.path, 'verifies']
    const unknown = unknownAmong(names, verifies)
    if (unknown !== null) yield { path, ...unknown }
    else if (leaf.path[0] === 'failover' && handover !== undefined && precedes(leaf, handover)) {
      const message = `${verifies} may not have taken over at this step. Move it after the plan's last fence, start and drain.`
      yield { path, message }
    }
  }
}
