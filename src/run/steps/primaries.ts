// Finds the primary of a data set, from the stack's epochs if it has them and otherwise from its members' claims.
import { dataSetsOf, describeStack, readRoles, stackOfWorld } from '#extensions/registry.ts'
import type { OperatorCommand } from '#extensions/stack.ts'
import { type Chooser, resolveAction } from '#plan/runbook/role-targets.ts'
import type { ActionSpec } from '#schema/runbook/runbook.ts'
import type { DataSet, Member } from '#schema/topology/data-set.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { RunningWorld } from '#world/running-world.ts'

/** The members that claim to be primary, by default of the first data set. */
export async function readPrimaries(world: RunningWorld, dataSet?: DataSet): Promise<readonly Member[]> {
  return (await readRoles(world, dataSet)).members.filter(({ role }) => role === 'primary')
}

export async function readPrimaryRegions(world: RunningWorld, dataSet: DataSet): Promise<readonly Region[]> {
  const stack = stackOfWorld(world)
  if (stack.epoch === undefined) return (await readPrimaries(world, dataSet)).map(({ site }) => site)
  const current = await stack.epoch(world, dataSet)
  return current?.isActive && current.region !== null ? [current.region] : []
}

export async function hasSeveralWriters(world: RunningWorld, dataSet: DataSet): Promise<boolean> {
  if (!describeStack(dataSet.topology).hasPrimary) return false
  const stack = stackOfWorld(world)
  if (stack.epoch === undefined) return (await readPrimaries(world, dataSet)).length > 1
  const current = await stack.epoch(world, dataSet)
  return current?.isActive === true && current.writableRegions.some((region) => region !== current.region)
}

/** Resolves a destination that the action names by its role. @throws TargetUnresolved */
export async function resolveCommand(
  world: RunningWorld,
  action: ActionSpec,
  choose: Chooser,
): Promise<OperatorCommand> {
  const dataSets = dataSetsOf(world.topology)
  const dataSet = dataSets.find(({ name }) => name === action['data-set']) ?? dataSets[0]
  const roles = action.to === 'standby' ? await readRoles(world, dataSet) : { members: [] }
  const { to = null } = resolveAction(dataSet.topology, action, roles, choose)
  const { kind, force, outcomes } = action
  return { kind, to, force, outcomes, acceptDataLoss: action['accept-data-loss'], dataSet: action['data-set'] }
}

/** Returns the reason why the command would move no primary, or null if it would. */
export async function explainRedundancy(world: RunningWorld, command: OperatorCommand): Promise<string | null> {
  const destinations = new Set<Region>()
  for (const dataSet of dataSetsOf(world.topology)) {
    if (command.dataSet !== undefined && command.dataSet !== dataSet.name) continue
    const destination = command.kind === 'failback' ? dataSet.topology.home : command.to
    if (destination === null) return null
    if ((await readPrimaryRegions(world, dataSet)).includes(destination)) destinations.add(destination)
    // A command ignores a data set that has no member at its destination.
    else if ((await readRoles(world, dataSet)).members.some(({ site }) => site === destination)) return null
  }
  return destinations.size === 0 ? null : `region ${[...destinations].join(', ')} is already primary`
}
