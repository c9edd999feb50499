// Client for the provisioner, which runs in the WAN.
import { provisionerState, type ProvisionerState } from '#protocol/provisioner.ts'
import type { RunningWorld } from '#world/running-world.ts'

const timeoutMs = 3000

export async function readProvisioner(world: RunningWorld): Promise<ProvisionerState> {
  return world.gateway.wan({ method: 'GET', path: '/provisioner', reply: provisionerState, timeoutMs })
}

/** Repairs a provisioner that chaos has broken. */
export async function repairProvisioner(world: RunningWorld): Promise<void> {
  await world.gateway.wan({ method: 'POST', path: '/provisioner/repair', reply: provisionerState, timeoutMs })
}
