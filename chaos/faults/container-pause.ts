import { regionTarget } from '#schema/faults/faults.ts'
import { regionOf } from '#schema/faults/fault-target.ts'
import type { Fault } from '../fault.ts'
import { pausingFault } from '../proof/pausing.ts'
import { containersOf, regionsOfServices, servicesOf } from '../proof/targets.ts'

export const containerPause: Fault = {
  kind: 'container-pause',
  offers: () => ({ Pause: {} }),
  examples: [{ target: 'app.b, redis.b' }, { target: 'glb.ap' }],
  sparesProcesses: true,
  ...pausingFault((topology, target) => ({ targets: servicesOf(topology, target), label: target })),
  summary: 'pause containers, leaving their sockets open; healing resumes them',
  affectedRegions: regionsOfServices,
}

export const regionFreeze: Fault = {
  kind: 'region-freeze',
  target: regionTarget,
  offers: () => ({ Freeze: {} }),
  examples: [{ target: 'region b' }],
  sparesProcesses: true,
  ...pausingFault((topology, target) => {
    const region = regionOf(topology, target)
    return { targets: containersOf(topology, region), label: `region ${region}` }
  }),
  summary: 'pause every container of a region, leaving sockets open; healing resumes them',
  affectedRegions: (topology, target) => [regionOf(topology, target)],
  takesRegion: true,

  generate: (random, topology) => ({
    spec: { kind: 'region-freeze', target: `region ${random.pickFavoring(topology.home, topology.regions)}` },
    lastsMs: random.between(500, 7000, 500),
  }),
  takesMs: { inject: 1000, heal: 200 },
}
