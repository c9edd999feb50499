// How long an attachment takes from the primary's object store to those of the other regions.
import { z } from 'zod'
import { foundIn } from '#measure/final-reads/object-reads.ts'
import { percentile } from '#measure/service.ts'
import { attachment, attachmentBytes } from '#protocol/attachments.ts'
import { otherRegions } from '#protocol/layout.ts'
import { ports } from '#protocol/sites.ts'
import { formatMs } from '#runbook/objectives.ts'
import { until } from '#runtime/wait.ts'
import { currentEpoch } from '#world/view/conditions.ts'
import { objectsBehindMs } from '#world/view/object-stores.ts'
import { viewWorld } from '#world/view/view-world.ts'
import type { BenchOptions, BenchResult } from './bench.ts'
import { runScript } from './run-script.ts'

export const objectsTopology = { attachments: true }

const perSecond = 20
/** Of fewer there is no p99. */
const fewest = 100
const copiedWithinMs = 60_000

type Arrived = ReadonlyMap<string, number>

/**
 * @param source and `copies`: when each order's attachment came into a store, by the machine's one monotonic clock
 * @returns null where nobody copies, one has not arrived, or there are too few: the slowest ones would be missing
 */
export function lagOf(
  source: Arrived,
  copies: readonly Arrived[],
): { p50Ms: number; p99Ms: number; maxMs: number } | null {
  const lags = [...source].flatMap(([id, ms]) => copies.map((copy) => (copy.get(id) ?? Number.NaN) - ms))
  if (source.size < fewest || copies.length === 0 || lags.some(Number.isNaN)) return null
  const at = (share: number): number => percentile(lags, share) ?? 0
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) }
}

/** As the app writes them, each at its time, whatever became of those before. No order names them. */
const write = `
import { hash, randomBytes, randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
const [store, epoch, count] = process.argv.slice(1)
const all = Array.from({ length: Number(count) }, async (_, index) => {
  await sleep(index * ${1000 / perSecond})
  const body = randomBytes(${attachmentBytes})
  const written = { epoch, orderId: randomUUID(), sha256: hash('sha256', body) }
  const headers = { 'content-type': 'application/octet-stream' }
  const answer = await fetch([store, ...Object.values(written)].join('/'), { method: 'PUT', headers, body })
  const text = await answer.text()
  if (!answer.ok) throw new Error(text)
  return written
})
console.log(JSON.stringify(await Promise.all(all)))`

export async function benchObjects({ world, durationMs, progress, signal }: BenchOptions): Promise<BenchResult> {
  const { topology } = world
  const { home } = topology
  const epoch = currentEpoch(await viewWorld(world))?.epoch ?? 1
  const given = [`http://objects.${home}:${ports.app}`, epoch, Math.ceil((durationMs * perSecond) / 1000)].map(String)
  const printed = await progress.step('Write', () => runScript(world, { site: home, service: 'app' }, write, ...given))
  const written = z.array(attachment).parse(JSON.parse(printed))
  const look = async (): Promise<readonly string[]> =>
    (await objectsBehindMs(world, home)) > 0 ? ['some are on their way'] : []
  await progress.step('Every region has them', (note) => until(look, copiedWithinMs, signal, note))
  const [source = new Map<string, number>(), ...copies] = await Promise.all(
    [home, ...otherRegions(topology, home)].map(
      async (region) =>
        new Map((await foundIn(world, region, written)).map(({ orderId, sinceMs }) => [orderId, sinceMs])),
    ),
  )
  const lag = lagOf(source, copies)
  const screen = [
    `${source.size} objects of ${attachmentBytes / 1024} KiB, ${perSecond}/s, from region ${home} to each other one`,
    lag === null
      ? `lag  unknown: it needs ${fewest} objects at least, and each must have arrived everywhere within ${formatMs(copiedWithinMs)}`
      : `lag  p50 ${formatMs(lag.p50Ms)}, p99 ${formatMs(lag.p99Ms)}, max ${formatMs(lag.maxMs)}`,
  ].join('\n')
  return { screen, json: { durationMs, objects: source.size, lag }, verdict: lag === null ? 'unknown' : 'pass' }
}
