import type { Roles } from '#protocol/data-set.ts'
import { stackOf } from '#harness/registry.ts'
import { isReference } from '#services/shared/reference/topology.ts'
import { messageOf } from '#runtime/message-of.ts'
import { asReference } from '#stacks/reference/control/data-set-view.ts'
import { readReferenceDetails, type ReferenceDetails } from '#stacks/reference/deployment/status.ts'
import type { Engine } from '#world/docker/docker-engine.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readWorldStatus, type WorldStatus } from '#world/status.ts'

export interface StackDetails {
  /** Empty if the WAN is not running. */
  readonly dataSets: readonly (Roles & { readonly name: string; readonly problems: readonly string[] })[]
}

type Details = StackDetails | (StackDetails & ReferenceDetails)
export type Status = WorldStatus & Details

export function readStatus(docker: Engine['docker'], name: string): Promise<Status> {
  return readWorldStatus<Details>(docker, name, async (topology, world, reason) => {
    const reference = isReference(topology) ? readReferenceDetails(topology, world && asReference(world), reason) : null
    const [common, own] = await Promise.all([readDataSets(world), reference])
    return { ...common, ...own }
  })
}

async function readDataSets(world: RunningWorld | null): Promise<StackDetails> {
  if (world === null) return { dataSets: [] }
  const stack = stackOf(world.topology)
  const dataSets = stack.dataSets(world.topology).map(async (dataSet) => {
    const problems = stack.problems(world, dataSet, { atHome: false }).catch((error: unknown) => [messageOf(error)])
    const { members, epoch } = await stack.roles(world, dataSet)
    return { name: dataSet.name, members, epoch, problems: (await problems).map((line) => world.redact(line)) }
  })
  return { dataSets: await Promise.all(dataSets) }
}
