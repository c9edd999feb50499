// The health of the bridges, and the final reads of the consumer groups.
import type { FinalStateContext } from '#harness/stack.ts'
import { positionsReply } from '#protocol/bridge.ts'
import { otherRegions } from '#protocol/layout.ts'
import { statusReply } from '#protocol/multi-writer/api.ts'
import { covers, groupsReply, type Offsets, sinkHost } from '#protocol/multi-writer/delivery.ts'
import type { MultiWriterTopology } from '#protocol/multi-writer/topology.ts'
import type { Region } from '#protocol/sites.ts'
import { messageOf } from '#runtime/message-of.ts'
import { pollFor } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { judgeDelivery } from './delivery.ts'

type World = RunningWorld<MultiWriterTopology>
type Delivery = ReturnType<typeof judgeDelivery>

const get = { method: 'GET', timeoutMs: 5000 } as const
const catchUpMs = 20_000

/** The regions from which a bridge has begun to copy since its last start. */
async function sourcesOf(world: World, site: Region): Promise<readonly string[]> {
  if (world.topology.bridge === 'built-in') {
    const { sources } = await world.gateway.control(`bridge.${site}`, {
      ...get,
      path: '/positions',
      reply: positionsReply,
    })
    return sources.map(({ source }) => source)
  }
  // A dedicated MirrorMaker has no status API.
  const log = await world.logs({ service: 'bridge', site })
  return (
    log.slice(log.lastIndexOf('starting MirrorMaker')).match(/(?<=replicating \d+ topic-partitions )\S+(?=->)/g) ?? []
  )
}

/** Never rejects. */
export async function busProblems(world: World): Promise<string[]> {
  const problems = world.topology.regions.map(async (region) => {
    const sources = await sourcesOf(world, region).catch((): readonly string[] => [])
    const missing = otherRegions(world.topology, region).filter((other) => !sources.includes(other))
    return missing.map((other) => `bridge.${region} is not copying from region ${other}`)
  })
  return (await Promise.all(problems)).flat()
}

async function latestChanges({ topology, gateway }: World): Promise<Offsets> {
  const entries = topology.regions.map(async (region) => {
    const { seq } = await gateway.control(`app.${region}`, { ...get, path: '/status', reply: statusReply })
    return [region, seq] as const
  })
  return Object.fromEntries(await Promise.all(entries))
}

/**
 * Starts recording the effects of the consumer groups, if there are any. Returns a function that judges them.
 * @throws Error until every group runs in the home region
 */
export async function beginDelivery(world: World): Promise<(context: FinalStateContext) => Promise<Delivery>> {
  const { topology, gateway } = world
  if (!topology.consumers) return async () => ({ checks: [], tables: [] })
  const callSink = (method: 'GET' | 'POST', path: string) =>
    gateway.control(sinkHost(topology), { ...get, method, path, reply: groupsReply })
  if (Object.values(await callSink('POST', '/recording')).some(({ region }) => region !== topology.home))
    throw new Error(`the consumer groups have not moved to their home region ${topology.home}`)
  const from = await latestChanges(world)
  return async ({ signal }) => {
    try {
      const to = await latestChanges(world)
      const isDone = async (): Promise<boolean> =>
        signal.aborted || Object.values(await callSink('GET', '/groups')).every(({ finished }) => covers(finished, to))
      await pollFor(isDone, catchUpMs, 500)
      return judgeDelivery({ from, to }, await callSink('GET', '/groups'))
    } catch (error) {
      const reason = `cannot read the regions and the sink: ${messageOf(error)}`
      return { checks: [{ name: 'event delivery', kind: 'safety', status: 'unknown', reason }], tables: [] }
    }
  }
}
