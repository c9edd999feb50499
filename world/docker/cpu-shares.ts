// CPU priorities of a world's containers, as Docker's `cpu_shares`. They take effect only while containers compete for a core.
import type { ServiceName } from '../running-world.ts'

/** A delay in these would be measured as network latency or detected as a failure. */
const critical = 16_384
const serving = 4096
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
  postgres: critical / 2,
  gate: serving,
  app: serving,
  redis: serving,
  dns: serving,
  objects: serving / 2,
  kafka: background,
  bridge: background,
}

/** For a container that is starting. This is close to the lowest weight of cgroup v2. */
export const spareCpuShares = 32
