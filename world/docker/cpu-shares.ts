// CPU priorities of a world's containers, as Docker's `cpu_shares`. An ordinary process has 1024. They matter only while CPUs are contended.
import type { ServiceName } from '../running-world.ts'

/** A delay in these would be measured as network latency or detected as a failure. */
const critical = 4096
const serving = 2048
/** No client waits for these. */
const background = 512

export const cpuShares: Readonly<Record<ServiceName, number>> = {
  wan: 2 * critical,
  client: critical,
  glb: critical,
  resolver: critical,
  controller: critical,
  etcd: critical,
  // For the agent, which runs Postgres and bulk copies at a lower priority inside the container.
  postgres: critical,
  // Every write passes through one gate's single thread. With less, it cannot clear the backlog that a switchover leaves.
  gate: 2 * critical,
  app: serving,
  redis: serving,
  dns: serving,
  objects: serving / 2,
  kafka: background,
  bridge: background,
}

/** For a container that is starting. */
export const spareCpuShares = 128

/**
 * The parent cgroup for a world's containers; empty for Docker's default. With the cgroupfs driver the default is one group, `/docker`,
 * which gives all containers together the weight of a single process, whatever their own shares.
 */
export function cgroupParentFor(cgroupDriver: string): string {
  return cgroupDriver === 'cgroupfs' ? '/' : ''
}
