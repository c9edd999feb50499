// Entry point of the sink, which runs outside the regions.
import { groupNames, syncRequest } from '#services/shared/multi-writer/delivery.ts'
import { ports } from '#schema/topology/sites.ts'
import { loadSecrets, loadTestbedConfig } from '#util/config.ts'
import { createControlListener } from '#util/control-listener.ts'
import { expectShape } from '#util/malformed.ts'
import { Sink } from './sink.ts'

const config = loadTestbedConfig()
const sinks = new Map(groupNames.map((group) => [group, new Sink(config.topology)]))
const reports = Object.fromEntries([...sinks].map(([group, { report }]) => [group, report]))
const control = createControlListener((await loadSecrets(config)).control)
control.post('/sync', ({ body }) => {
  const request = expectShape(syncRequest, body)
  return sinks.get(request.group)?.sync(request, performance.now())
})
control.get('/groups', () => reports)
control.post('/recording', () => {
  for (const { report } of sinks.values()) report.effects = []
  return reports
})
await control.listen({ host: '0.0.0.0', port: ports.control })
