// CPU priorities of a world's containers, as Docker's `cpu_shares`. An ordinary process has 1024. Shares matter only
// while the CPUs are contended.

/** The low priority of a container that is starting, so that it takes little CPU time from the running ones. */
export const spareCpuShares = 128

/**
 * The parent cgroup for a world's containers; empty for Docker's default. With the cgroupfs driver the default is one group, `/docker`,
 * which gives all containers together the weight of a single process, whatever their own shares.
 */
export function cgroupParentFor(cgroupDriver: string): string {
  return cgroupDriver === 'cgroupfs' ? '/' : ''
}
