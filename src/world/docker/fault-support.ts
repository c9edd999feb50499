// Determines which faults a Docker engine cannot inject. Rootless engines and old kernels may lack cgroups.

export interface UnsupportedFault {
  readonly kind: string
  readonly reason: string
}

/** The relevant fields of Docker's `/info`. */
export interface EngineInfo {
  readonly CgroupDriver?: string
  readonly CpuCfsQuota?: boolean
  readonly MemoryLimit?: boolean
}

export function unsupportedFaults(info: EngineInfo): readonly UnsupportedFault[] {
  const hasNoGroups = info.CgroupDriver === 'none'
  const without = 'this Docker has no cgroup support (rootless Docker needs cgroup v2 and systemd)'
  const found: UnsupportedFault[] = []
  const add = (kinds: readonly string[], isMissing: boolean, reason: string): void => {
    if (isMissing) found.push(...kinds.map((kind) => ({ kind, reason })))
  }
  add(['region-freeze', 'container-pause'], hasNoGroups, without)
  const isMissing = (has: boolean | undefined): boolean => hasNoGroups || has === false
  const lacks = (resource: string): string => (hasNoGroups ? without : `this Docker cannot limit ${resource}`)
  add(['cpu-starvation'], isMissing(info.CpuCfsQuota), lacks('CPU usage'))
  add(['memory-limit'], isMissing(info.MemoryLimit), lacks('memory'))
  return found
}
