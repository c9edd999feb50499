import type { FaultHandler } from '../fault.ts'
import { pausingFault } from '../proof/pausing.ts'
import { regionsOfServices, servicesOf } from '../proof/targets.ts'

export const containerPause: FaultHandler<'container-pause'> = {
  ...pausingFault((topology, target) => ({ targets: servicesOf(topology, target), label: target })),
  summary: 'pause containers, leaving their sockets open; healing resumes them',
  expected: (_, spec) => `${spec.target}: connections stay open, calls to it time out`,
  affectedRegions: regionsOfServices,
  detail: (_, spec) => ({ target: spec.target }),
}
