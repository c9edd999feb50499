// Deletes all keys in a region's Redis. The consumer loses its offsets and rebuilds the projection from the start of the
// Kafka topic. The cache refills as orders are read.
import { z } from 'zod'
import { redisKeys } from '#protocol/order.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { FaultUnproven, NothingToBreak, type FaultHandler } from '../fault.ts'
import { findProcess, processesOf } from '../proof/processes.ts'
import { proveInEachDataSet } from '#world/view/by-data-set.ts'
import { readOrdersEndOffsets, runningContainerNames, runningTargets } from '../proof/stores.ts'
import { formatTargetName, regionOf, servicesOf } from '../proof/targets.ts'
import { timeOnWanClock } from '#world/view/wan-calls.ts'

const emptyDetail = z.object({ target: z.string() })

/** Marker key, set atomically with the flush as evidence that it happened. It expires automatically. */
const markKey = 'firedrill:emptied'
const longestMarkSeconds = 3600
const emptyScript = `
local keys = redis.call('DBSIZE')
redis.call('FLUSHALL')
redis.call('SET', KEYS[1], ARGV[1] .. ' ' .. keys, 'EX', ARGV[2])
return keys`

async function runRedisCommand(
  world: RunningWorld,
  target: Target,
  ...command: readonly string[]
): Promise<readonly string[]> {
  const { exitCode, stdout, stderr } = await world.exec(target, [
    'redis-cli',
    '-e',
    '-n',
    String(world.dataSet.place),
    ...command,
  ])
  if (exitCode !== 0)
    throw new FaultUnproven(`${command[0]} failed on ${formatTargetName(target)}: ${(stderr || stdout).trim()}`)
  return stdout.trim().split('\n')
}

/** Returns the consumer's topic ID and its offset per partition. Empty if there is no projection. */
async function positionOf(world: RunningWorld, target: Target): Promise<ReadonlyMap<string, string>> {
  const lines = await runRedisCommand(world, target, 'HGETALL', redisKeys.position)
  return new Map(lines.flatMap((name, at) => (at % 2 === 0 ? [[name, lines[at + 1] ?? ''] as const] : [])))
}

/** Returns evidence once the projection has caught up with Kafka; otherwise null. */
async function rebuilt(world: RunningWorld, target: Target, running: ReadonlySet<string>): Promise<string | null> {
  const region = regionOf(world.topology, target.site ?? '')
  const needed = [`redis.${region}`, `kafka.${region}`, `gate.${region}`]
  const missing = needed.filter((name) => !running.has(name))
  if (missing.length > 0) return `${formatTargetName(target)} is rebuilt when ${missing.join(' and ')} runs again`
  const kafka = await readOrdersEndOffsets(world, region)
  if (kafka === null) return `kafka.${region} has no events to rebuild ${formatTargetName(target)} from`
  const position = await positionOf(world, target)
  const isCaughtUp = kafka.ends.every((end, partition) => Number(position.get(String(partition)) ?? -1) >= end)
  if (position.get('topic') !== kafka.topicId || !isCaughtUp) return null
  const events = kafka.ends.reduce((sum, end) => sum + end, 0)
  return `the projection in ${formatTargetName(target)} has caught up with kafka.${region} (${events} records)`
}

export const redisEmpty: FaultHandler<'redis-empty'> = {
  summary: 'delete all data in a Redis; it is rebuilt from Kafka',
  expected: (_, spec) =>
    `${spec.target}: the cache and projection are lost; reads go to Postgres while the projection is rebuilt from Kafka`,
  touches: (layout, spec) => servicesOf(layout, spec.target).map(formatTargetName),
  requiredContainers: (layout, spec) => servicesOf(layout, spec.target).map(formatTargetName),
  claims: () => [],

  detail: (_, spec) => ({ target: spec.target }),

  async survey(world, spec) {
    // A hung Redis would queue the command and lose its keys later, when it resumes.
    for (const target of await runningTargets(world, spec.target))
      if (findProcess(await processesOf(world, target), 'redis-server')?.isStopped === true)
        throw new NothingToBreak(`cannot flush ${formatTargetName(target)} because it is hung`)
    return {}
  },

  async inject(world, entry) {
    const targets = await runningTargets(world, emptyDetail.parse(entry.detail).target)
    const mark = ['EVAL', emptyScript, '1', markKey, entry.id, String(longestMarkSeconds)]
    return timeOnWanClock(world, () => Promise.all(targets.map((target) => runRedisCommand(world, target, ...mark))))
  },

  async prove(world, entry) {
    const targets = await runningTargets(world, emptyDetail.parse(entry.detail).target)
    const evidence = await Promise.all(
      targets.map(async (target) => {
        const [mark = ''] = await runRedisCommand(world, target, 'GET', markKey)
        const [id, keys] = mark.split(' ')
        if (id !== entry.id)
          throw new FaultUnproven(
            `${formatTargetName(target)} was not flushed by ${entry.id}: its marker key contains "${mark}"`,
          )
        return `${formatTargetName(target)} lost its ${keys} keys in one call`
      }),
    )
    return evidence.join('; ')
  },

  async heal(world, entry) {
    // The data is rebuilt automatically, so only the marker key needs removing.
    const running = await runningContainerNames(world)
    const targets = servicesOf(world.topology, emptyDetail.parse(entry.detail).target).filter((each) =>
      running.has(formatTargetName(each)),
    )
    await Promise.all(targets.map((target) => runRedisCommand(world, target, 'DEL', markKey)))
  },

  async isHealed(world, entry) {
    const running = await runningContainerNames(world)
    const evidence = await Promise.all(
      servicesOf(world.topology, emptyDetail.parse(entry.detail).target).map((target) =>
        proveInEachDataSet(world, target.site, (view) => rebuilt(view, target, running)).catch(() => null),
      ),
    )
    return evidence.includes(null) ? null : evidence.join('; ')
  },
}
