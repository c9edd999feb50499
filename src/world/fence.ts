// The containers that a step has stopped on purpose, and that no heal may start. The list lasts as long as their data.
import { type Target, targetName } from '#schema/topology/service.ts'
import type { ContainerWorld } from './running-world.ts'

const group = 'fenced'

function mark({ wan }: ContainerWorld, targets: readonly Target[], value: true | null): Promise<void> {
  return wan.changeState(group, Object.fromEntries(targets.map((target) => [targetName(target), value])))
}

/** Returns their names, as `SERVICE.SITE`. @throws Error if the WAN does not respond */
export async function readFenced({ wan }: ContainerWorld): Promise<readonly string[]> {
  return Object.keys(await wan.readState(group)).toSorted()
}

/** Call it before the containers are stopped, so that no heal starts them in between. */
export function keepStopped(world: ContainerWorld, targets: readonly Target[]): Promise<void> {
  return mark(world, targets, true)
}

export function liftFence(world: ContainerWorld, targets: readonly Target[]): Promise<void> {
  return mark(world, targets, null)
}
