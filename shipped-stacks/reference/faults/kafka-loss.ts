// Kills a region's Kafka broker, optionally with the loss of its disk.
import { z } from 'zod'
import { defaultDiskSize } from '#schema/topology/disks.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { copiesPartition, positionsReply } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { diskLoss, type Fault, FaultUnproven, servicesOf } from '#stacks/plugin.ts'
import { servicesTarget } from '#schema/faults/faults.ts'
import { regionOf } from '#schema/faults/fault-target.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { type DataSetView, proveInEachDataSet, type ReferenceWorld } from '../control/data-set-view.ts'
import { reachableRegions, readOrdersEndOffsets, storeLoss } from './stores.ts'

const requestTimeoutMs = 2000

async function listens(world: ReferenceWorld, target: Target): Promise<boolean> {
  try {
    ;(await world.gateway.connect(targetName(target), servicePorts.kafka, requestTimeoutMs)).destroy()
    return true
  } catch {
    return false
  }
}

/** Returns evidence once the region's bridge has caught up with all reachable regions; otherwise null. */
async function caughtUp(view: DataSetView, region: Region, running: ReadonlySet<string>): Promise<string | null> {
  if (!running.has(`bridge.${region}`)) return `it will catch up when bridge.${region} restarts`
  const sources = (await reachableRegions(view.world, region, 'kafka')).filter(
    (other) => view.topology.regions.includes(other) && running.has(`kafka.${other}`),
  )
  if (sources.length === 0) return 'it will catch up when another broker is reachable'
  const ends = await Promise.all(sources.map((source) => readOrdersEndOffsets(view, source)))
  const call = { method: 'GET', path: '/positions', reply: positionsReply, timeoutMs: requestTimeoutMs } as const
  const positions = (await view.control(`bridge.${region}`, call)).sources
  const isCaughtUp = sources.every((source, at) => {
    const wanted = ends[at]
    const position = positions.find((candidate) => candidate.source === source)
    if (wanted == null) return true
    if (position?.topicId !== wanted.topicId || position.historyTo !== null) return false
    return wanted.ends.slice(0, copiesPartition).every((end, of) => (position.offsets[of] ?? -1) >= end)
  })
  return isCaughtUp ? `its bridge has caught up with ${sources.map((source) => `kafka.${source}`).join(' and ')}` : null
}

/** Returns evidence once the broker has its topics and the events of the other regions; otherwise null. */
export function checkBrokerRecovered(
  world: ReferenceWorld,
  broker: Target,
  running: ReadonlySet<string>,
): Promise<string | null> {
  const region = regionOf(world.topology, broker.site ?? '')
  return proveInEachDataSet(world, async (view) => {
    if ((await readOrdersEndOffsets(view, region)) === null) return null
    const filled = await caughtUp(view, region, running)
    return filled === null ? null : `${targetName(broker)} responds and its topics exist; ${filled}`
  })
}

const brokerLoss = storeLoss(checkBrokerRecovered)

const options = {
  data: z
    .enum(['kept', 'lost'])
    .default('lost')
    .meta({ description: 'Whether the broker restarts with its data (`kept`) or with an empty disk (`lost`).' }),
}

export const kafkaLoss: Fault<ReferenceTopology, typeof options> = {
  ...brokerLoss,
  kind: 'kafka-loss',
  alternative: 'disk-loss of the broker',
  target: servicesTarget(['kafka'], '"kafka.a"'),
  options,
  examples: [{ target: 'kafka.b' }],
  summary: 'kill a Kafka broker; healing restarts it with an empty disk (data: lost) or with its data (data: kept)',
  describe: (_, spec) =>
    spec.data === 'lost'
      ? `${spec.target} loses all events; writes continue, events wait in the outbox, and the broker is refilled from other regions`
      : `${spec.target} is down; writes continue, and events wait in the outbox until it restarts`,
  impliedSetting: `disks=${defaultDiskSize}`,
  missingSetting: (topology) => diskLoss.missingSetting?.(topology) ?? null,
  inject: (world, entry) => (entry.detail['data'] === 'lost' ? diskLoss : brokerLoss).inject(world, entry),

  async prove(world, { target }) {
    const targets = servicesOf(world.topology, target)
    const listening = await Promise.all(
      targets.map(async (broker) => ((await listens(world, broker)) ? [targetName(broker)] : [])),
    )
    if (listening.flat().length > 0)
      throw new FaultUnproven(`could not kill ${target}; still accepting connections: ${listening.flat().join(', ')}`)
    return `nothing listens at port ${servicePorts.kafka} of ${targets.map(targetName).join(', ')}`
  },
}
