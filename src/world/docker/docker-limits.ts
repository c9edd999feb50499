// Reads and changes a running container's CPU and memory limits, and reads its resource usage.
import type Dockerode from 'dockerode'
import type { ContainerStatistics, ContainerLimits } from '../running-world.ts'

const periodUs = 100_000
const withoutQuota = -1

/** Docker stores a CPU limit either as NanoCpus or as a quota per period, and rejects one if the other is set. */
function cpuLimit(config: Dockerode.HostConfig): number | null {
  if ((config.NanoCpus ?? 0) > 0) return (config.NanoCpus ?? 0) / 1e9
  const quotaUs = config.CpuQuota ?? 0
  return quotaUs > 0 ? quotaUs / (config.CpuPeriod || periodUs) : null
}

async function machineMemoryBytes(docker: Dockerode): Promise<number> {
  return ((await docker.info()) as { readonly MemTotal: number }).MemTotal
}

export async function readContainerLimits(docker: Dockerode, container: Dockerode.Container): Promise<ContainerLimits> {
  const { HostConfig: config } = await container.inspect()
  const memoryBytes = config.Memory ?? 0
  const hasMemoryLimit = memoryBytes > 0 && memoryBytes < (await machineMemoryBytes(docker))
  return { cpus: cpuLimit(config), memoryBytes: hasMemoryLimit ? memoryBytes : null }
}

export async function limitContainer(
  docker: Dockerode,
  container: Dockerode.Container,
  limits: Partial<ContainerLimits>,
): Promise<void> {
  const { HostConfig: config } = await container.inspect()
  const changes: Record<string, number> = {}
  if (limits.cpus !== undefined) {
    if ((config.NanoCpus ?? 0) > 0) changes['NanoCpus'] = Math.round((limits.cpus ?? (await docker.info()).NCPU) * 1e9)
    else {
      changes['CpuPeriod'] = periodUs
      changes['CpuQuota'] = limits.cpus === null ? withoutQuota : Math.round(limits.cpus * periodUs)
    }
  }
  if (limits.memoryBytes !== undefined) {
    // A memory limit cannot be removed: Docker ignores 0 and rejects negative values. Use the host's memory instead.
    const machineBytes = limits.memoryBytes === null ? await machineMemoryBytes(docker) : 0
    changes['Memory'] = limits.memoryBytes ?? machineBytes
    changes['MemorySwap'] = limits.memoryBytes ?? 2 * machineBytes
  }
  await container.update(changes)
}

/** The fields used from Docker's stats. They are zero or absent for a stopped container. */
interface Statistics {
  readonly read: string
  readonly cpu_stats: {
    readonly throttling_data?: { readonly throttled_periods: number }
    /** Nanoseconds. */
    readonly cpu_usage?: { readonly total_usage: number }
  }
  readonly memory_stats: {
    readonly usage?: number
    readonly limit?: number
    /** Anonymous memory is `anon` in cgroup v2 and `total_rss` in cgroup v1. */
    readonly stats?: { readonly anon?: number; readonly total_rss?: number }
  }
}

export async function readContainerStatistics(
  docker: Dockerode,
  container: Dockerode.Container,
): Promise<ContainerStatistics> {
  const stats = (await container.stats({ stream: false, 'one-shot': true })) as Statistics
  const limitBytes = stats.memory_stats.limit ?? 0
  const isLimited = limitBytes > 0 && limitBytes < (await machineMemoryBytes(docker))
  const usedNs = stats.cpu_stats.cpu_usage?.total_usage
  return {
    throttledPeriods: stats.cpu_stats.throttling_data?.throttled_periods ?? 0,
    wallMs: Date.parse(stats.read),
    cpuMs: usedNs === undefined ? null : usedNs / 1e6,
    memoryBytes: stats.memory_stats.usage ?? 0,
    anonymousBytes: stats.memory_stats.stats?.anon ?? stats.memory_stats.stats?.total_rss ?? null,
    memoryLimitBytes: isLimited ? limitBytes : null,
    ranOutOfMemory: (await container.inspect()).State.OOMKilled,
  }
}
