// Adds to each container its size in normal operation, and the effect of its pattern's standby size.
import type { Service } from '#protocol/service.ts'
import type { RegionHost } from '#services/shared/reference/host-numbers.ts'
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { fullSizeResources } from '#services/shared/site-containers.ts'
import { containersOf } from './compose-entries.ts'

export function sizedServices(topology: ReferenceTopology): readonly Service[] {
  const { standby } = patterns[topology.pattern]
  return containersOf(topology).map((container) => {
    const full = fullSizeResources(container)
    if (standby === null) return { ...container, reserved: full }
    const host = container.service as RegionHost
    const cpus = standby.cpus[host]
    const applies = {
      dead: standby.stopped.includes(host),
      cpu: cpus !== undefined,
      memory: standby.halved?.includes(host),
    }
    const atStandby = (['dead', 'cpu', 'memory'] as const).filter((type) => applies[type])
    if (container.site === topology.home) return { ...container, atStandby, reserved: full }
    if (applies.dead) return { ...container, atStandby }
    const memoryBytes = applies.memory ? full.memoryBytes / 2 : full.memoryBytes
    return { ...container, atStandby, reserved: { cpus: cpus ?? full.cpus, memoryBytes } }
  })
}
