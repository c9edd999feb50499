// Queries shared by the Kafka, Redis and etcd faults.
import { topicPrefixOf } from '#protocol/data-set.ts'
import { otherElectors } from '#protocol/layout.ts'
import { ordersTopic } from '#protocol/order.ts'
import { ports, type LinkClass, type Region } from '#protocol/sites.ts'
import { type KafkaSession, withTopicPrefix } from '#runtime/kafka.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { NothingToBreak } from '../fault.ts'
import { formatTargetName, servicesOf } from './targets.ts'
import { readLinksState } from '#world/view/wan-calls.ts'

export interface OpenSession extends AsyncDisposable {
  readonly session: KafkaSession
}

/** Returns the names of running containers, such as `kafka.b`. */
export async function runningContainerNames(world: RunningWorld): Promise<ReadonlySet<string>> {
  return new Set((await world.containers()).filter((each) => each.state === 'running').map(formatTargetName))
}

/** @throws NothingToBreak if no target is running */
export async function runningTargets(world: RunningWorld, target: string): Promise<readonly Target[]> {
  const running = await runningContainerNames(world)
  const found = servicesOf(world.topology, target).filter((each) => running.has(formatTargetName(each)))
  if (found.length === 0) throw new NothingToBreak(`${target} is not running`)
  return found
}

/** Opens a session to a region's Kafka through the gateway, scoped to the current data set's topics. */
export async function openRegionKafka(
  world: Pick<RunningWorld, 'dataSet' | 'gateway'>,
  region: Region,
): Promise<OpenSession> {
  const forward = await world.gateway.forward(`kafka.${region}`, ports.kafka)
  try {
    // Imported lazily to keep CLI startup fast.
    const { openKafka } = await import('#runtime/kafkajs-session.ts')
    const session = await withTopicPrefix(topicPrefixOf(world.dataSet), openKafka)(`127.0.0.1:${forward.port}`)
    return {
      session,
      [Symbol.asyncDispose]: async () => {
        session.close()
        await forward.close()
      },
    }
  } catch (error) {
    await forward.close()
    throw error
  }
}

/** Returns the ID of the `orders` topic and the end offset of each partition, or null if the topic does not exist. */
export async function readOrdersEndOffsets(
  world: RunningWorld,
  region: Region,
): Promise<{ readonly topicId: string; readonly ends: readonly number[] } | null> {
  await using opened = await openRegionKafka(world, region)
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
  world: RunningWorld,
  region: Region,
  linkClass: LinkClass,
): Promise<readonly Region[]> {
  const { effective, fenced } = await readLinksState(world)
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
