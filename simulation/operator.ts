// An operator's orders to the provisioner, as world/view/scaling.ts gives them. With one size only there is nothing to order.
import { inSite } from './process.ts'
import type { World } from './world.ts'

const lookEveryMs = 100

/** Runs `then` as soon as the condition holds, and not at all if that takes too long. */
function once(world: World, condition: () => boolean, withinMs: number, then: () => void): void {
  if (condition()) then()
  else if (withinMs > 0) world.timeline.at(lookEveryMs, () => once(world, condition, withinMs - lookEveryMs, then))
}

/** Brings a region to full size, and goes on once it serves. */
export function scaleUp(world: World, site: number, then: () => void = () => undefined): void {
  const { provisioner, lane } = world
  if (!provisioner.isAtStandby(site)) return then()
  if (provisioner.order(site, 'full', lane.record?.epoch ?? 0).stage === 'refused') return
  const agent = inSite(lane.agents, site)
  const serves = (): boolean => provisioner.isIdle && agent?.isConsistent === true && agent.isStreaming
  once(world, serves, 15_000, then)
}

/**
 * Orders the standby size for all regions but the primary; in cold standby only once a backup of the epoch has reached every region.
 * @param lateMs between that look and the order, in which the role may move
 */
export function scaleDown(world: World, lateMs: number): void {
  const { provisioner, lane } = world
  const { record, archive } = lane
  if (!world.hasSizes || record?.state !== 'active') return
  const order = (): void => {
    for (const { region, process } of lane.agents)
      if (region !== record.primary) provisioner.order(process.site, 'standby', record.epoch)
  }
  const isArchived = (): boolean => archive?.isEverywhere(record.epoch) ?? true
  once(world, isArchived, 5000, () => world.timeline.at(lateMs, order))
}
