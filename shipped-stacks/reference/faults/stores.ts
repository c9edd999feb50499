// Queries that show whether a store has recovered from a fault.
import { topicPrefixOf } from '#services/shared/reference/data-set.ts'
import { otherElectors } from '#schema/topology/layout.ts'
import { ordersTopic } from '#services/shared/reference/order.ts'
import type { LinkClass, Region } from '#schema/topology/sites.ts'
import { type KafkaSession, withTopicPrefix } from '#services/shared/clients/kafka.ts'
import { servicePorts } from '#services/shared/ports.ts'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import { type DataSetView, proveInEachDataSet, type ReferenceWorld } from '../control/data-set-view.ts'
import { queryAgent } from '../control/view-world.ts'

export interface OpenSession extends AsyncDisposable {
  readonly session: KafkaSession
}

/** Opens a session to a region's Kafka through the gateway, scoped to the data set's topics. */
export async function openRegionKafka({ world, dataSet }: DataSetView, region: Region): Promise<OpenSession> {
  await using open = new AsyncDisposableStack()
  const forward = await world.gateway.forward(`kafka.${region}`, servicePorts.kafka)
  open.defer(() => forward.close())
  // Imported lazily to keep CLI startup fast.
  const { openKafka } = await import('#services/shared/clients/kafka-session.ts')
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

const requestTimeoutMs = 1500

/** Returns null if the region's agent does not respond. */
export async function nodeStatus(view: DataSetView, region: Region): Promise<AgentStatus | null> {
  return queryAgent(view, region, requestTimeoutMs).catch(() => null)
}

/** Returns the status of the primary with the highest epoch, or null if no primary responds. */
export async function findPrimary(view: DataSetView): Promise<AgentStatus | null> {
  const all = await Promise.all(view.topology.regions.map((region) => nodeStatus(view, region)))
  const primaries = all.filter((status) => status?.state === 'primary').filter((status) => status !== null)
  return primaries.toSorted((left, right) => right.promised - left.promised)[0] ?? null
}

/** Returns evidence that the region's Postgres has recovered for every data set; null until then. */
export function checkPostgresRecovered(world: ReferenceWorld, region: Region): Promise<string | null> {
  return proveInEachDataSet(world, (view) => isBackIn(view, region))
}

async function isBackIn(view: DataSetView, region: Region): Promise<string | null> {
  const status = await nodeStatus(view, region)
  if (status?.responsive === true) return `Postgres of region ${region} responds to its agent`
  // A node with an interrupted rebuild cannot start until it has a primary to copy. The crash itself counts as healed.
  return status?.consistent === false
    ? `the agent of region ${region} responds; Postgres will start after it is rebuilt`
    : null
}
