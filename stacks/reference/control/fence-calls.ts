import { fenceState, type FenceState } from '#protocol/wan.ts'
import type { RunningWorld } from '#world/running-world.ts'

const timeoutMs = 3000

export async function readFence(world: RunningWorld): Promise<FenceState> {
  return world.gateway.wan({ method: 'GET', path: '/fence', reply: fenceState, timeoutMs })
}

/** Repairs a fence device that chaos has broken. @returns whether it was broken */
export async function repairFenceDevice(world: RunningWorld): Promise<boolean> {
  if ((await readFence(world)).broken === null) return false
  await world.gateway.wan({ method: 'POST', path: '/fence/repair', reply: fenceState, timeoutMs })
  return true
}
