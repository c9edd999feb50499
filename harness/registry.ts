// Finds the stack that a topology names. `cli/stacks.ts` registers the stacks.
import type { Topology } from '#protocol/topology.ts'
import { registerDeployment } from '#world/deployment.ts'
import { registerFaults } from '#chaos/library.ts'
import { registerFaultHooks } from '#chaos/fault-hooks.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { RunbookDefaults } from '#protocol/runbook.ts'
import type { DataSetAdapter, Member, Stack, StackDescription } from './stack.ts'

const stacks = new Map<string, Stack>()

export function registerStack(stack: Stack): void {
  const { deployment, faults = [] } = stack
  stacks.set(deployment.name, stack)
  registerDeployment(deployment)
  registerFaults(deployment.name, faults)
  registerFaultHooks(deployment.name, stack.faultHooks ?? {})
}

export function registeredStacks(): readonly Stack[] {
  return [...stacks.values()]
}

/** @throws RangeError if no such stack is registered */
export function stackOf({ stack }: Pick<Topology, 'stack'>): Stack {
  const found = stacks.get(stack)
  if (found === undefined) throw new RangeError(`unknown stack ${JSON.stringify(stack)}`)
  return found
}

export function describeStack(topology: Topology): StackDescription {
  return stackOf(topology).describe(topology)
}

export function dataSetsIn(world: RunningWorld): ReturnType<Stack['dataSets']> {
  return stackOf(world.topology).dataSets(world)
}

/** The members that claim to be primary. */
export async function readPrimaries(dataSet: DataSetAdapter): Promise<readonly Member[]> {
  return (await dataSet.roles()).members.filter(({ role }) => role === 'primary')
}

/** The stack's default time limit for an event, but at least `minMs`. */
export function waitLimitMs(topology: Topology, event: keyof RunbookDefaults['within'], minMs: number): number {
  return Math.max(minMs, describeStack(topology).defaults.within[event])
}
