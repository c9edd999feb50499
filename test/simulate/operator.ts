// Simulates an operator's scaling requests (shipped-stacks/reference/control/scaling.ts). No-ops in patterns without a standby size.
import { findBySite } from './process.ts'
import type { World } from './world.ts'

const pollIntervalMs = 100

/** Runs `then` as soon as the condition holds, and not at all if that takes too long. */
function once(world: World, condition: () => boolean, withinMs: number, then: () => void): void {
  if (condition()) then()
  else if (withinMs > 0)
    world.timeline.at(pollIntervalMs, () => once(world, condition, withinMs - pollIntervalMs, then))
}

/** Scales a region to full size and calls `then` once its node is streaming. */
export function scaleUp(world: World, site: number, then: () => void = () => undefined): void {
  const { provisioner, lane } = world
  if (!provisioner.isAtStandby(site)) return then()
  if (provisioner.request(site, 'full', lane.record?.epoch ?? 0).stage === 'refused') return
  const agent = findBySite(lane.agents, site)
  const serves = (): boolean => provisioner.isIdle && agent?.isConsistent === true && agent.isStreaming
  once(world, serves, 15_000, then)
}

/**
 * Scales all regions except the primary to standby size. In cold standby, first waits until every region has a backup.
 * @param lateMs delay between that check and the request, during which the primary may change
 */
export function scaleDown(world: World, lateMs: number): void {
  const { provisioner, lane } = world
  const { record, archive } = lane
  if (!world.hasReducedStandbys || record?.state !== 'active') return
  const request = (): void => {
    for (const { region, process } of lane.agents)
      if (region !== record.primary) provisioner.request(process.site, 'standby', record.epoch)
  }
  const isArchived = (): boolean => archive?.isEverywhere(record.epoch) ?? true
  once(world, isArchived, 5000, () => world.timeline.at(lateMs, request))
}
