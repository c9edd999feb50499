// Tracks state that a drill leaves in a world and that no heal removes, so that the next drill gets a new world.
import { allLeaves } from '#schema/runbook/runbook-steps.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { type ContainerWorld, hasContainers, type RunningWorld } from '#world/running-world.ts'
import { listServices } from '#world/registry.ts'
import { faultOf } from '#chaos/library.ts'

const wan = { site: null, service: 'wan' }
// These empty files are in the WAN's volume, so they last exactly as long as the world.
const leftoverFile = '/var/lib/firedrill/wan/leftover-state'
/** Created by `up` and `connect`, after which a user may have stored data. */
export const keepFile = '/var/lib/firedrill/wan/keep'

export const leftoverReason = 'an earlier drill left state that could change the verdict'

async function hasFile(world: ContainerWorld, file: string): Promise<boolean> {
  return (await world.exec(wan, ['ls', file])).stdout.includes(file)
}

function leavesState(runbook: Runbook): boolean {
  // Only a user's containers need pods. Any fault can move their primary or leave a pool stuck, and nothing resets them.
  const runsUserImages = listServices(runbook.topology).some(({ kind }) => kind === 'pod')
  return allLeaves(runbook).some(({ step: { fault, exec, manual, start, http, skipped } }) => {
    if (skipped !== undefined) return false
    if (fault !== undefined) return runsUserImages || faultOf(runbook.topology, fault.kind).outlastsHeal === true
    return (exec ?? manual ?? start) !== undefined || (http !== undefined && http.method !== 'GET')
  })
}

/** Call before the first step, in case the drill is killed. @returns whether an earlier drill has left state */
export async function recordLeftoverState(world: RunningWorld, runbook: Runbook): Promise<boolean> {
  if (!hasContainers(world)) return false
  const hadState = await hasFile(world, leftoverFile)
  if (leavesState(runbook)) await world.writeFile(wan, leftoverFile, '')
  return hadState
}

export async function keepWorld(world: ContainerWorld): Promise<void> {
  await world.writeFile(wan, keepFile, '')
}

/** Whether the next drill recreates the world: it has leftover state, and no data that a user may want to keep. */
export async function isDueForRecreation(world: ContainerWorld): Promise<boolean> {
  return (await hasFile(world, leftoverFile)) && !(await hasFile(world, keepFile))
}
