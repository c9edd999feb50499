// What an idle world costs: anonymous memory of all its cgroups after 60 s of rest, and CPU over the next 30 s.
import type { ContainerFacts, RunningWorld } from '#world/running-world.ts'
import { nameOf } from '#chaos/proof/targets.ts'
import { pause } from '#runtime/wait.ts'
import { renderTable } from '#report/distribution.ts'
import type { BenchOptions, BenchResult } from './bench.ts'

const restMs = 60_000
const cpuSpanMs = 30_000

// Each container sees its own cgroup at the same place; version 2 first, then version 1.
const script = `cat /sys/fs/cgroup/memory.stat 2>/dev/null || cat /sys/fs/cgroup/memory/memory.stat
cat /sys/fs/cgroup/cpu.stat 2>/dev/null | grep usage_usec || echo usage_nsec $(cat /sys/fs/cgroup/cpuacct/cpuacct.usage)`

export interface Usage {
  readonly anonymousBytes: number
  readonly cpuMs: number
}

/** @throws Error if the text has no memory or no CPU figure of either cgroup version */
export function parseUsage(text: string): Usage {
  const value = (name: string): number | null => {
    const match = new RegExp(`^${name} (\\d+)$`, 'm').exec(text)
    return match === null ? null : Number(match[1])
  }
  const anonymousBytes = value('anon') ?? value('total_rss')
  const microseconds = value('usage_usec')
  const nanoseconds = value('usage_nsec')
  const cpuMs = microseconds !== null ? microseconds / 1e3 : nanoseconds !== null ? nanoseconds / 1e6 : null
  if (anonymousBytes === null || cpuMs === null)
    throw new Error(`expected the figures of a cgroup of version 1 or 2, saw ${JSON.stringify(text.slice(0, 100))}`)
  return { anonymousBytes, cpuMs }
}

async function usageOf(world: RunningWorld, container: ContainerFacts): Promise<Usage> {
  return parseUsage((await world.exec(container, ['sh', '-c', script])).stdout)
}

/** Bytes by container; those that do not run are left out. */
export async function anonymousMemory(world: RunningWorld): Promise<ReadonlyMap<string, number>> {
  const running = (await world.containers()).filter((each) => each.state === 'running')
  const memory = new Map<string, number>()
  for (const each of running) memory.set(nameOf(each), (await usageOf(world, each)).anonymousBytes)
  return memory
}

/** What each of these running containers uses: its memory now, and processors over the next `spanMs`. @throws Interrupted */
async function useOf(
  world: RunningWorld,
  containers: readonly ContainerFacts[],
  spanMs: number,
  signal: AbortSignal,
): Promise<readonly { readonly name: string; readonly memoryMb: number; readonly cores: number }[]> {
  const before = []
  for (const container of containers)
    before.push({ container, usage: await usageOf(world, container), atMs: performance.now() })
  await pause(spanMs, signal)
  const rows = []
  for (const { container, usage, atMs } of before) {
    const usedMs = (await usageOf(world, container)).cpuMs - usage.cpuMs
    const cores = usedMs / (performance.now() - atMs)
    rows.push({ name: nameOf(container), memoryMb: usage.anonymousBytes / 1e6, cores })
  }
  return rows
}

export async function benchFootprint(options: BenchOptions): Promise<BenchResult> {
  const { world, progress, signal } = options
  const containers = (await world.containers()).filter((each) => each.state === 'running')
  await progress.step('Rest for 60 s', () => pause(restMs, signal))
  const rows = await progress.step('Memory of every container, and CPU over 30 s', () =>
    useOf(world, containers, cpuSpanMs, signal),
  )
  const memoryMb = rows.reduce((sum, row) => sum + row.memoryMb, 0)
  const cores = rows.reduce((sum, row) => sum + row.cores, 0)
  const shown = (row: { name: string; memoryMb: number; cores: number }): string[] => [
    row.name,
    row.memoryMb.toFixed(0),
    row.cores.toFixed(3),
  ]
  const screen = renderTable([
    ['container', 'anonymous MB', 'cores'],
    ...rows.toSorted((left, right) => right.memoryMb - left.memoryMb).map(shown),
    shown({ name: `all ${rows.length}`, memoryMb, cores }),
  ])
  return { screen, json: { memoryMb, cores, containers: rows }, verdict: 'pass' }
}
