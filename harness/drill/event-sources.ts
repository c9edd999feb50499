// Lists the listeners that serve GET /events.
import { dataSetsOf } from '#harness/registry.ts'
import { targetName } from '#protocol/service.ts'
import type { Topology } from '#protocol/topology.ts'
import { steeringEventSources } from '#world/steering/agents.ts'
import { listServices } from '#world/registry.ts'

export interface EventSource {
  readonly host: string
  readonly port: number
  readonly isRequired: boolean
  /** Absent if its events concern every data set. */
  readonly dataSet?: string
}

export function eventSourcesOf(topology: Topology): readonly EventSource[] {
  const sources: EventSource[] = []
  for (const [index, dataSet] of dataSetsOf(topology).entries())
    for (const service of listServices(dataSet.topology)) {
      if (service.events === undefined || (index > 0 && service.hasSingleListener)) continue
      const isRequired = service.events === 'required'
      sources.push({ host: targetName(service), port: dataSet.controlPort, isRequired, dataSet: dataSet.name })
    }
  return [...sources, ...steeringEventSources(topology)]
}
