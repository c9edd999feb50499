// Paths of the per-world files that one user's processes share. They are outside the checkout, because several checkouts
// can use the same world. Lock state is kept by the WAN, not here.
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { loadHostConfig } from '#runtime/config.ts'
import { machineFolder } from './checkout.ts'
import { findEndpoint } from '../docker/docker-endpoint.ts'

/** Separate for each Docker endpoint, because world names are unique only within one. */
function worldsHere(): string {
  const { host } = findEndpoint(loadHostConfig())
  return join(machineFolder(), 'worlds', createHash('sha256').update(host).digest('hex').slice(0, 8))
}

function fileOf(world: string, suffix: string): string {
  return join(worldsHere(), `${world}.${suffix}`)
}

export const watchdogLogFile = (world: string): string => fileOf(world, 'watchdog.log')

export const dashboardLockFile = (world: string): string => fileOf(world, 'dashboard.lock')
/** Address and token of the dashboard. */
export const dashboardFile = (world: string): string => fileOf(world, 'dashboard.json')
export const dashboardLogFile = (world: string): string => fileOf(world, 'dashboard.log')

/** Contains the running drill's state (`protocol/live-drill.ts`) and the answers to its approval steps. */
export const liveFolder = (world: string): string => join(worldsHere(), world)
export const liveDrillFile = (world: string): string => join(liveFolder(world), 'drill.json')
export const approvalFile = (world: string): string => join(liveFolder(world), 'approval.json')
/** Output of a drill started from the dashboard. */
export const drillLogFile = (world: string): string => join(liveFolder(world), 'drill.log')
