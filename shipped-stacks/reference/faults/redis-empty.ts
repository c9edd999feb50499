// Deletes all keys in a region's Redis. The consumer loses its offsets and rebuilds the projection from the start of the
// Kafka topic. The cache refills as orders are read.
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { redisKeys } from '#services/shared/reference/order.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import {
  ContainerProcesses,
  type Fault,
  FaultUnproven,
  NothingToBreak,
  runningContainerNames,
  runningServicesOf,
  servicesOf,
} from '#stacks/plugin.ts'
import { servicesTarget } from '#schema/faults/faults.ts'
import { regionOf } from '#schema/faults/fault-target.ts'
import { type DataSetView, ordersView, proveInEachDataSet } from '../control/data-set-view.ts'
import { readOrdersEndOffsets, runningTargets } from './stores.ts'

/** Marker key, set atomically with the flush as evidence that it happened. It expires automatically. */
const markKey = 'firedrill:emptied'
const longestMarkSeconds = 3600
const emptyScript = `
local keys = redis.call('DBSIZE')
redis.call('FLUSHALL')
redis.call('SET', KEYS[1], ARGV[1] .. ' ' .. keys, 'EX', ARGV[2])
return keys`

async function runRedisCommand(
  { world, dataSet }: DataSetView,
  target: Target,
  ...command: readonly string[]
): Promise<readonly string[]> {
  const { exitCode, stdout, stderr } = await world.exec(target, [
    'redis-cli',
    '-e',
    '-n',
    String(dataSet.place),
    ...command,
  ])
  if (exitCode !== 0)
    throw new FaultUnproven(`${command[0]} failed on ${targetName(target)}: ${(stderr || stdout).trim()}`)
  return stdout.trim().split('\n')
}

/** Returns the consumer's topic ID and its offset per partition. Empty if there is no projection. */
async function positionOf(view: DataSetView, target: Target): Promise<ReadonlyMap<string, string>> {
  const lines = await runRedisCommand(view, target, 'HGETALL', redisKeys.position)
  return new Map(lines.flatMap((name, at) => (at % 2 === 0 ? [[name, lines[at + 1] ?? ''] as const] : [])))
}

/** Returns evidence once the projection has caught up with Kafka; otherwise null. */
async function rebuilt(view: DataSetView, target: Target, running: ReadonlySet<string>): Promise<string | null> {
  const region = regionOf(view.topology, target.site ?? '')
  const needed = [`redis.${region}`, `kafka.${region}`, `gate.${region}`]
  const missing = needed.filter((name) => !running.has(name))
  if (missing.length > 0) return `${targetName(target)} is rebuilt when ${missing.join(' and ')} runs again`
  const kafka = await readOrdersEndOffsets(view, region)
  if (kafka === null) return `kafka.${region} has no events to rebuild ${targetName(target)} from`
  const position = await positionOf(view, target)
  const isCaughtUp = kafka.ends.every((end, partition) => Number(position.get(String(partition)) ?? -1) >= end)
  if (position.get('topic') !== kafka.topicId || !isCaughtUp) return null
  const events = kafka.ends.reduce((sum, end) => sum + end, 0)
  return `the projection in ${targetName(target)} has caught up with kafka.${region} (${events} records)`
}

export const redisEmpty: Fault<ReferenceTopology> = {
  kind: 'redis-empty',
  target: servicesTarget(['redis'], '"redis.a"'),
  examples: [{ target: 'redis.b' }],
  summary: 'delete all data in a Redis; it is rebuilt from Kafka',

  async survey(world, spec) {
    // A hung Redis would queue the command and lose its keys later, when it resumes.
    for (const target of await runningTargets(world, spec.target))
      if ((await new ContainerProcesses(world, target).list()).some(({ isStopped }) => isStopped))
        throw new NothingToBreak(`cannot flush ${targetName(target)} because it is hung`)
    return {}
  },

  async inject(world, entry) {
    const targets = await runningTargets(world, entry.target)
    const mark = ['EVAL', emptyScript, '1', markKey, entry.id, String(longestMarkSeconds)]
    return world.wan.time(() =>
      Promise.all(targets.map((target) => runRedisCommand(ordersView(world), target, ...mark))),
    )
  },

  async prove(world, entry) {
    const targets = await runningTargets(world, entry.target)
    const evidence = await Promise.all(
      targets.map(async (target) => {
        const [mark = ''] = await runRedisCommand(ordersView(world), target, 'GET', markKey)
        const [id, keys] = mark.split(' ')
        if (id !== entry.id)
          throw new FaultUnproven(
            `${targetName(target)} was not flushed by ${entry.id}: its marker key contains "${mark}"`,
          )
        return `${targetName(target)} lost its ${keys} keys in one call`
      }),
    )
    return evidence.join('; ')
  },

  async heal(world, entry) {
    // The data is rebuilt automatically, so only the marker key needs removing.
    const targets = await runningServicesOf(world, entry.target)
    await Promise.all(targets.map((target) => runRedisCommand(ordersView(world), target, 'DEL', markKey)))
  },

  async isHealed(world, entry) {
    const running = await runningContainerNames(world)
    const evidence = await Promise.all(
      servicesOf(world.topology, entry.target).map((target) =>
        proveInEachDataSet(world, (view) => rebuilt(view, target, running)).catch(() => null),
      ),
    )
    return evidence.includes(null) ? null : evidence.join('; ')
  },
}
