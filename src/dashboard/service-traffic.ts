// Reads the traffic between the services of a compose stack from the counters that their pods log every second.
import { TrafficLog } from '#observe/services/traffic-log.ts'
import { type Service, targetName } from '#schema/topology/service.ts'
import { listServices } from '#world/registry.ts'
import { hasContainers, type RunningWorld } from '#world/running-world.ts'

export interface ServiceFlow {
  /** Such as `app.local`. */
  readonly from: string
  readonly to: string
  readonly messagesPerSecond: number
}

const tailLines = 3

/**
 * Parses a pod's traffic counters. An empty first sample is added, so that the first interval has the totals since the
 * pod started. A link that is idle now is thus still found.
 */
function parseLog(text: string): TrafficLog {
  const log = new TrafficLog()
  for (const line of ['traffic', ...text.split('\n')]) log.add(0, line)
  return log
}

/**
 * Whether this traffic is firedrill's own probing, which the picture hides. Verifying a fault connects to the load
 * clients, and the load clients query the databases for their roles.
 */
function isProbe(caller: Service, callee: Service): boolean {
  if (callee.kind === 'client') return true
  if (caller.kind !== 'client') return false
  const isStore = callee.product !== undefined || callee.role === 'replica'
  return callee.isBypassed === true || (caller.sendsTo === 'app' && isStore && callee.isEntryPoint !== true)
}

export async function readServiceFlows(world: RunningWorld): Promise<readonly ServiceFlow[]> {
  if (!hasContainers(world)) return []
  const tenants = listServices(world.topology).filter(({ kind, pod }) => pod !== undefined && kind !== 'job')
  const byPod = Map.groupBy(tenants, ({ pod, site }) => `${pod}.${site}`)
  const pods = await Array.fromAsync(byPod.values(), async ([first]) => {
    const service = first!
    const text = await world.logs({ site: service.site, service: service.pod! }, tailLines).catch(() => '')
    return { service, name: targetName(service), log: parseLog(text) }
  })
  const names = new Map(pods.flatMap(({ name, log }) => [...log.addresses].map((address) => [address, name] as const)))
  return pods.flatMap((caller) => {
    const { flows } = caller.log.summarize(caller.name, names)
    return pods.flatMap((callee) => {
      const own = flows.filter((flow) => flow.callee === callee.name && flow.messages.some((count) => count > 0))
      if (own.length === 0 || callee === caller || isProbe(caller.service, callee.service)) return []
      const count = own.flatMap(({ messages }) => messages.slice(1)).reduce((sum, value) => sum + value, 0)
      return { from: caller.name, to: callee.name, messagesPerSecond: count / (tailLines - 1) }
    })
  })
}
