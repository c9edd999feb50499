// The reference stack's additions to the dashboard, the Prometheus metrics and the traces.
import type { StackObserver } from '#lab/stack-observer.ts'
import { portsOf } from '#services/shared/reference/data-set.ts'
import { serviceInstances } from '#services/shared/reference/hosts.ts'
import { ports } from '#protocol/sites.ts'
import { asReference, dataSetViews } from '../control/data-set-view.ts'

export const referenceObserver: StackObserver = {
  metricSources: (world) =>
    dataSetViews(asReference(world)).flatMap(({ topology, dataSet }) =>
      serviceInstances(topology, ['controller', 'postgres', 'gate', 'objects']).map((target) => ({
        ...target,
        dataSet: dataSet.name,
        port: portsOf(dataSet)[target.service === 'gate' ? 'app' : 'control'],
        ...(target.service === 'objects' && { port: ports.control, path: `/metrics?dataSet=${dataSet.name}` }),
      })),
    ),
}
