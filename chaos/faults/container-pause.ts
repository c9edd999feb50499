import type { Fault } from '../fault.ts'
import { pausingFault } from '../proof/pausing.ts'
import { regionsOfServices, servicesOf } from '../proof/targets.ts'

export const containerPause: Fault = {
  kind: 'container-pause',
  examples: [{ target: 'app.b, redis.b' }, { target: 'glb.ap' }],
  sparesProcesses: true,
  ...pausingFault((topology, target) => ({ targets: servicesOf(topology, target), label: target })),
  summary: 'pause containers, leaving their sockets open; healing resumes them',
  expected: (_, spec) => `${spec.target}: connections stay open, calls to it time out`,
  affectedRegions: regionsOfServices,
}
