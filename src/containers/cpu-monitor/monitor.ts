// Turns the kernel's cumulative counters into readings for consecutive intervals.
import type { CpuReading } from '#schema/record/cpu-wait.ts'
import type { ContainerCounters, Kernel } from './kernel.ts'

interface ContainerSnapshot extends ContainerCounters {
  readonly threadWaitsMs: ReadonlyMap<string, number>
}

interface Snapshot {
  readonly atNs: bigint
  readonly cpus: number
  readonly idleMs: number
  readonly engineCpuMs: ReadonlyMap<string, number>
  readonly containers: ReadonlyMap<string, ContainerSnapshot>
}

const newContainer: ContainerSnapshot = { cpuMs: 0, periods: 0, throttledPeriods: 0, threadWaitsMs: new Map() }

export function takeSnapshot(kernel: Kernel, atNs: bigint, previous?: Snapshot): Snapshot {
  const machine = kernel.machine()
  const containers = new Map<string, ContainerSnapshot>()
  for (const [id, cgroup] of kernel.containers()) {
    const counters = kernel.counters(cgroup)
    const before = previous?.containers.get(id)
    // Skip reading the threads of a container that used no CPU time. The kernel updates a thread's run-queue delay only
    // when the thread runs, so their values are unchanged.
    const isIdle = before?.cpuMs === counters.cpuMs
    containers.set(id, isIdle ? before : { ...counters, threadWaitsMs: kernel.threadWaitsMs(cgroup) })
  }
  return { atNs, ...machine, engineCpuMs: kernel.engineCpuMs(), containers }
}

/** The increase of each counter. A new process starts at 0, and one that has ended contributes nothing. */
function increases(before: ReadonlyMap<string, number>, after: ReadonlyMap<string, number>): readonly number[] {
  return [...after].map(([id, total]) => Math.max(0, total - (before.get(id) ?? 0)))
}

function containerUsage(before: ContainerSnapshot, after: ContainerSnapshot, lengthMs: number) {
  // Use the longest wait of any thread. Threads wait concurrently, so their sum could exceed the delay of any request.
  const longestMs = Math.max(0, ...increases(before.threadWaitsMs, after.threadWaitsMs))
  // The kernel counts throttling by a CPU quota as run-queue delay too. That fraction is removed from the wait below.
  const throttledRatio = (after.throttledPeriods - before.throttledPeriods) / (after.periods - before.periods || 1)
  return {
    cpuMs: Math.round(after.cpuMs - before.cpuMs),
    waitMs: Math.round(Math.min(lengthMs, longestMs) * (1 - throttledRatio)),
  }
}

export function readingBetween(before: Snapshot, after: Snapshot): CpuReading {
  const lengthMs = Number(after.atNs - before.atNs) / 1e6
  const containers: CpuReading['containers'] = {}
  for (const [id, now] of after.containers) {
    const earlier = before.containers.get(id) ?? newContainer
    const hasRestarted = now.cpuMs < earlier.cpuMs
    if (now.cpuMs !== earlier.cpuMs)
      containers[id] = containerUsage(hasRestarted ? newContainer : earlier, now, lengthMs)
  }
  return {
    fromNs: `${before.atNs}`,
    toNs: `${after.atNs}`,
    capacityMs: Math.ceil(lengthMs * after.cpus),
    idleMs: after.idleMs - before.idleMs,
    engineMs: increases(before.engineCpuMs, after.engineCpuMs).reduce((sum, ms) => sum + ms, 0),
    containers,
  }
}
