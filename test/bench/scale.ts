// The resource use of one size of world: first idle, then under load.
import { fetchOperations, startLoad, stopLoad } from '#observe/requests/load.ts'
import { sum } from '#util/distribution.ts'
import { createLoadPlan } from '#plan/load/load-plan.ts'
import { areasOf } from '#schema/topology/layout.ts'
import { cpuTimes, type CpuTimes } from '#schema/world/wan.ts'
import { pause } from '#util/wait.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { footprintDuring, steadyRunbook } from './footprint.ts'

/** A saturated host has only `memoryMb`, because its rates would describe the machine instead of the world. */
type Usage = Readonly<{ memoryMb: number; cores?: number; packetsPerSecond?: number; saturated?: string }>
type Results = Partial<{ containers: number; startUpSeconds: number; idle: Usage; loaded: Usage; error: string }>
export type ScaleRow = { regions: number } & Results
type Reading = Readonly<{ seconds: number; packets: number; hosts: Record<string, { cpuTimes: CpuTimes }> }>

async function read(world: ContainerWorld): Promise<Reading> {
  const { atNs, links } = await world.wan.linkCounters()
  const hub = await world.gateway.wan({ method: 'GET', path: '/cpu-times', reply: cpuTimes, timeoutMs: 3000 })
  const remote = world.topology.swarm && (await world.wan.readHostEstimates()).hosts
  const hosts = { [remote ? 'the hub' : 'the host']: { cpuTimes: hub }, ...remote }
  return { seconds: Number(atNs) / 1e9, packets: sum(links.map(({ packets }) => packets)), hosts }
}

function usageBetween(before: Reading, after: Reading, total: Usage): Usage {
  for (const [host, { cpuTimes: first }] of Object.entries(before.hosts)) {
    const last = after.hosts[host]!.cpuTimes
    const busy = Math.round(100 - (100 * (last.idle - first.idle)) / (last.all - first.all))
    if (busy >= 90) return { memoryMb: total.memoryMb, saturated: `saturated: ${busy}% CPU on ${host}` }
  }
  return { ...total, packetsPerSecond: (after.packets - before.packets) / (after.seconds - before.seconds) }
}

export async function measureUsage(world: ContainerWorld, signal: AbortSignal): Promise<Usage> {
  await pause(6000, signal) // Warm-up.
  const readLater = (): Promise<Reading> => pause(8000, signal).then(() => read(world))
  const { footprints, result } = await footprintDuring(world, () => Promise.all([read(world), readLater()]))
  return usageBetween(...result, footprints.totals['total']!)
}

/** Runs no drill, whose checks would take longer than the measurement. @throws Error if the load was not served */
export async function measureLoaded(world: ContainerWorld, rate: number, signal: AbortSignal): Promise<Usage> {
  const areas = areasOf(world.topology)
  await startLoad(world, areas, createLoadPlan(steadyRunbook(world, rate), 'bench-scale', 1, await world.wan.clockNs()))
  const usage = await measureUsage(world, signal)
  await stopLoad(world, areas)
  const pages = await Promise.all(areas.map((area) => fetchOperations(world, area, 0)))
  const operations = pages.flatMap((page) => page.operations)
  const failed = operations.filter(({ outcome }) => outcome !== 'ok').length
  if (usage.saturated !== undefined || failed < 0.05 * operations.length) return usage
  throw new Error(`${failed} of ${operations.length} operations failed; lower --rate`)
}

export const scaleHeader =
  'regions  containers  start-up s  memory MB  idle cores  loaded cores  idle pkt/s  loaded pkt/s'

export function formatScaleRow({ regions, containers, startUpSeconds, idle, loaded, error }: ScaleRow): string {
  const rates = [idle?.cores, loaded?.cores, idle?.packetsPerSecond, loaded?.packetsPerSecond]
  const values = [regions, containers, startUpSeconds, (loaded ?? idle)?.memoryMb, ...rates]
  const cell = (title: string, column: number): string =>
    (values[column]?.toFixed(title.endsWith('cores') ? 2 : 0) ?? '-').padStart(title.length)
  return [...scaleHeader.split('  ').map(cell), error ?? idle?.saturated ?? loaded?.saturated].join('  ').trimEnd()
}
