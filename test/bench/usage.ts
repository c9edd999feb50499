// Cumulative CPU time and anonymous memory of a world's containers and of the host processes that serve it.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { type Target, targetName } from '#schema/topology/service.ts'
import type { ContainerWorld } from '#world/running-world.ts'

/** One reading of a container or a host process. */
export interface ResourceUsage {
  /** Container name (`app.a`) or process id. */
  readonly id: string
  /** Service name (`app`), or one of `hostComponents`. */
  readonly component: string
  /** Time of the reading; comparable only between readings with the same id. */
  readonly atMs: number
  readonly cpuMs: number
  readonly anonymousBytes: number
}

/** `dockerd` includes containerd, its shims and the port proxy. */
export const hostComponents = ['harness', 'watchdog', 'dashboard', 'dockerd'] as const

/** USER_HZ is 100 on every architecture that firedrill supports (proc_pid_stat(5)). */
const tickMs = 10

/** Reads every running container. @throws Error if Docker has no accounting for one of them */
export async function containerUsage(world: ContainerWorld): Promise<readonly ResourceUsage[]> {
  const running = (await world.containers()).filter(({ state }) => state === 'running')
  return Promise.all(running.map((container) => readUsage(world, container)))
}

async function readUsage(world: ContainerWorld, container: Target): Promise<ResourceUsage> {
  const id = targetName(container)
  const { wallMs, cpuMs, anonymousBytes } = await world.statistics(container)
  if (cpuMs === null || anonymousBytes === null)
    throw new Error(`Docker reports no CPU time or memory for ${id}; enable cgroup accounting`)
  return { id, component: container.service, atMs: wallMs, cpuMs, anonymousBytes }
}

/** Reads this process, the world's watchdog and dashboard, and a local Docker daemon. Empty on a host without procfs. */
export function hostUsage(world: string): readonly ResourceUsage[] {
  const pids = existsSync('/proc') ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : []
  return pids.flatMap((id) => {
    const read = (file: string): string => readFileSync(`/proc/${id}/${file}`, 'utf8')
    try {
      const component = Number(id) === process.pid ? 'harness' : componentOf(read('cmdline').split('\0'), world)
      if (component === null) return []
      // Fields 14 to 17: user and system time of the process and of its finished children. Field 2, the name, may contain spaces.
      const ticks = read('stat')
        .replace(/^.*\) /s, '')
        .split(' ')
        .slice(11, 15)
      const cpuMs = ticks.reduce((total, tick) => total + Number(tick) * tickMs, 0)
      const anonymousBytes = Number(/^RssAnon:\s+(\d+)/m.exec(read('status'))?.[1] ?? 0) * 1024
      return [{ id, component, atMs: performance.now(), cpuMs, anonymousBytes }]
    } catch {
      // The process exited after the directory was listed.
      return []
    }
  })
}

function componentOf(argv: readonly string[], world: string): (typeof hostComponents)[number] | null {
  if (/^(dockerd|docker-proxy|containerd(-shim.*)?)$/.test(basename(argv[0] ?? ''))) return 'dockerd'
  // The watchdog replaces its command line with a title.
  if (argv[0] === `firedrill watchdog ${world}`) return 'watchdog'
  return argv.includes('dashboard-server') && argv.includes(world) ? 'dashboard' : null
}

export interface Footprint {
  /** Average between two readings. */
  readonly cores: number
  /** Anonymous memory at the second reading, in units of 10^6 bytes. */
  readonly memoryMb: number
}

/** Sums two sets of readings by component. @throws Error if anything started, stopped or restarted between them */
export function footprintBetween(
  before: readonly ResourceUsage[],
  after: readonly ResourceUsage[],
): Record<string, Footprint> {
  const components: Record<string, Footprint> = {}
  for (const { id, component } of new Map([...before, ...after].map((reading) => [reading.id, reading])).values()) {
    const [first, last] = [before, after].map((readings) => readings.find((reading) => reading.id === id))
    if (first === undefined || last === undefined || last.cpuMs < first.cpuMs)
      throw new Error(`${component} (${id}) started or stopped during the measurement; run the benchmark again`)
    const { cores, memoryMb } = components[component] ?? { cores: 0, memoryMb: 0 }
    components[component] = {
      cores: cores + (last.cpuMs - first.cpuMs) / (last.atMs - first.atMs),
      memoryMb: memoryMb + last.anonymousBytes / 1e6,
    }
  }
  return components
}
