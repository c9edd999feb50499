// Queries the status of controllers and agents through the gateway.
import { type AgentStatus, agentStatus } from '#services/shared/reference/agent.ts'
import { type ControllerStatus, controllerStatus } from '#services/shared/reference/controller.ts'
import type { Region } from '#protocol/sites.ts'
import type { DataSetView } from './data-set-view.ts'

/** @throws Error if there is no response within `timeoutMs` */
export function queryController(view: DataSetView, region: Region, timeoutMs: number): Promise<ControllerStatus> {
  const call = { method: 'GET', path: '/status', reply: controllerStatus, timeoutMs } as const
  return view.control(`controller.${region}`, call)
}

/** @throws Error if there is no response within `timeoutMs` */
export function queryAgent(view: DataSetView, region: Region, timeoutMs: number): Promise<AgentStatus> {
  const call = { method: 'GET', path: '/status', reply: agentStatus, timeoutMs } as const
  return view.control(`postgres.${region}`, call)
}
