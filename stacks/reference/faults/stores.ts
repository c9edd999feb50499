// Queries shared by the Kafka, Redis and etcd faults.
import { runningServicesOf } from '#chaos/proof/network-probes.ts'
import { topicPrefixOf } from '#services/shared/reference/data-set.ts'
import { otherElectors } from '#protocol/layout.ts'
import { ordersTopic } from '#services/shared/reference/order.ts'
import { type LinkClass, ports, type Region } from '#protocol/sites.ts'
import { type KafkaSession, withTopicPrefix } from '#services/shared/clients/kafka.ts'
import type { Target } from '#protocol/service.ts'
import { NothingToBreak } from '#chaos/fault.ts'
import type { DataSetView, ReferenceWorld } from '../control/data-set-view.ts'

export interface OpenSession extends AsyncDisposable {
  readonly session: KafkaSession
}

/** @throws NothingToBreak if no target is running */
export async function runningTargets(world: ReferenceWorld, target: string): Promise<readonly Target[]> {
  const found = await runningServicesOf(world, target)
  if (found.length === 0) throw new NothingToBreak(`${target} is not running`)
  return found
}

/** Opens a session to a region's Kafka through the gateway, scoped to the data set's topics. */
export async function openRegionKafka({ world, dataSet }: DataSetView, region: Region): Promise<OpenSession> {
  await using open = new AsyncDisposableStack()
  const forward = await world.gateway.forward(`kafka.${region}`, ports.kafka)
  open.defer(() => forward.close())
  // Imported lazily to keep CLI startup fast.
  const { openKafka } = await import('#services/shared/clients/kafkajs-session.ts')
  const session = await withTopicPrefix(topicPrefixOf(dataSet), openKafka)(`127.0.0.1:${forward.port}`)
  open.defer(() => session.close())
  return Object.assign(open.move(), { session })
}

/** Returns the ID of the `orders` topic and the end offset of each partition, or null if the topic does not exist. */
export async function readOrdersEndOffsets(
  view: DataSetView,
  region: Region,
): Promise<{ readonly topicId: string; readonly ends: readonly number[] } | null> {
  await using opened = await openRegionKafka(view, region)
  const { session } = opened
  const facts = await session.topic(ordersTopic)
  if (facts === null) return null
  const ends: number[] = []
  for (let partition = 0; partition < facts.partitions; partition += 1)
    ends.push((await session.offsets(ordersTopic, partition)).end)
  return { topicId: facts.id, ends }
}

/** Returns the other regions, including a witness, that have working links with `region` in both directions. */
export async function reachableRegions(
  world: ReferenceWorld,
  region: Region,
  linkClass: LinkClass,
): Promise<readonly Region[]> {
  const { effective, fenced } = await world.wan.readLinksState()
  if (fenced.includes(region)) return []
  const isCut = (other: Region): boolean =>
    effective.some(
      (link) =>
        link.class === linkClass &&
        !link.up &&
        ((link.from === region && link.to === other) || (link.from === other && link.to === region)),
    )
  return otherElectors(world.topology, region).filter((other) => !fenced.includes(other) && !isCut(other))
}
