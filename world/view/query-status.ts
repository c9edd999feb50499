// Queries the status of controllers and agents through the gateway.
import { type AgentStatus, agentStatus } from '#protocol/agent.ts'
import { type ControllerStatus, controllerStatus } from '#protocol/controller.ts'
import type { Region } from '#protocol/sites.ts'
import type { RunningWorld } from '../running-world.ts'

/** @throws Error if there is no response within `timeoutMs` */
export function queryController(world: RunningWorld, region: Region, timeoutMs: number): Promise<ControllerStatus> {
  const call = { method: 'GET', path: '/status', reply: controllerStatus, timeoutMs } as const
  return world.gateway.control(`controller.${region}`, call)
}

/** @throws Error if there is no response within `timeoutMs` */
export function queryAgent(world: RunningWorld, region: Region, timeoutMs: number): Promise<AgentStatus> {
  const call = { method: 'GET', path: '/status', reply: agentStatus, timeoutMs } as const
  return world.gateway.control(`postgres.${region}`, call)
}
