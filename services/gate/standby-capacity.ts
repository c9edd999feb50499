// Enforces `standby-capacity`. The CPU quota of a warm standby alone would give it another capacity on each machine.
import { existsSync, readFileSync } from 'node:fs'
import { monotonicMs } from '#util/clock.ts'

/** The CPU quota files of cgroup v2 and v1. If no quota is set, the value is `max` in v2 and `-1` in v1. */
const quotaFiles = ['/sys/fs/cgroup/cpu.max', '/sys/fs/cgroup/cpu/cpu.cfs_quota_us']
const burstMs = 1000

/** The provisioner removes this container's quota when it scales the region up. @throws Error without a CPU cgroup */
export function hasCpuQuota(files: readonly string[] = quotaFiles): boolean {
  const file = files.find((path) => existsSync(path))
  if (file === undefined) throw new Error(`standby-capacity needs the file ${files.join(' or ')}`)
  return /^\d/.test(readFileSync(file, 'utf8'))
}

/**
 * Returns a function to call for each write, which returns the reason to reject it, or null. It uses the generic cell
 * rate algorithm (ITU-T I.371).
 * @param capacity writes per second while the region is scaled down
 */
export function limitStandbyWrites(
  capacity: number,
  isScaledDown: () => boolean = hasCpuQuota,
  nowMs: () => number = monotonicMs,
): () => string | null {
  let freeAtMs = 0
  return () => {
    if (!isScaledDown()) return null
    if (freeAtMs - nowMs() >= burstMs) return `the region accepts ${capacity} writes per second until it is scaled up`
    freeAtMs = Math.max(freeAtMs, nowMs()) + 1000 / capacity
    return null
  }
}
