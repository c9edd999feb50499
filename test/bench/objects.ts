// Measures the replication lag of attachments from the primary's object store to the other regions.
import { z } from 'zod'
import { ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { findIntactAttachments } from '#shipped-stacks/reference/final-reads/object-reads.ts'
import { percentile } from '#judge/measure/incidents/windows.ts'
import { attachment, attachmentBytes } from '#services/shared/reference/attachments.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { ports } from '#schema/topology/sites.ts'
import { formatMs } from '#schema/values.ts'
import { waitUntil } from '#util/wait.ts'
import { currentEpoch } from '#shipped-stacks/reference/control/conditions.ts'
import { objectReplicationLagMs } from '#shipped-stacks/reference/control/object-stores.ts'
import { readWorldView } from '#shipped-stacks/reference/control/view-world.ts'
import type { DeveloperBenchOptions } from './options.ts'
import type { BenchResult } from './bench.ts'
import { runScript } from './run-script.ts'

export const objectsTopology = { attachments: true }

const perSecond = 20
/** The minimum sample size for a p99. */
const minObjects = 100
const copiedWithinMs = 60_000

type ArrivalTimes = ReadonlyMap<string, number>

/**
 * Computes lag percentiles from each attachment's arrival time in the source store and its replicas (monotonic ms).
 * @returns null if there are no replicas, too few objects, or any object is missing, which would understate the lag
 */
export function lagOf(
  source: ArrivalTimes,
  copies: readonly ArrivalTimes[],
): { p50Ms: number; p99Ms: number; maxMs: number } | null {
  const lags = [...source].flatMap(([id, ms]) => copies.map((copy) => (copy.get(id) ?? Number.NaN) - ms))
  if (source.size < minObjects || copies.length === 0 || lags.some(Number.isNaN)) return null
  const at = (share: number): number => percentile(lags, share) ?? 0
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) }
}

/** Uploads attachments at a fixed rate through the API that the app uses, without creating orders for them. */
const write = `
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

export async function benchObjects({
  world,
  durationMs,
  progress,
  signal,
}: DeveloperBenchOptions): Promise<BenchResult> {
  const { topology } = world
  const { home } = topology
  const epoch = currentEpoch(await readWorldView(ordersView(world)))?.epoch ?? 1
  const scriptArgs = [`http://objects.${home}:${ports.app}`, epoch, Math.ceil((durationMs * perSecond) / 1000)].map(
    String,
  )
  const printed = await progress.step('Write', () =>
    runScript(world, { site: home, service: 'app' }, write, ...scriptArgs),
  )
  const written = z.array(attachment).parse(JSON.parse(printed))
  const poll = async (): Promise<readonly string[]> =>
    (await objectReplicationLagMs(world, home)) > 0 ? ['replication is in progress'] : []
  await progress.step('Wait for replication to all regions', (note) => waitUntil(poll, copiedWithinMs, signal, note))
  const [source = new Map<string, number>(), ...copies] = await Promise.all(
    [home, ...otherRegions(topology, home)].map(
      async (region) =>
        new Map(
          (await findIntactAttachments(ordersView(world), region, written)).map(({ orderId, sinceMs }) => [
            orderId,
            sinceMs,
          ]),
        ),
    ),
  )
  const lag = lagOf(source, copies)
  const screen = [
    `${source.size} objects of ${attachmentBytes / 1024} KiB, ${perSecond}/s, from region ${home} to every other region`,
    lag === null
      ? `lag  unknown: it needs ${minObjects} objects at least, and each must have arrived everywhere within ${formatMs(copiedWithinMs)}`
      : `lag  p50 ${formatMs(lag.p50Ms)}, p99 ${formatMs(lag.p99Ms)}, max ${formatMs(lag.maxMs)}`,
  ].join('\n')
  return { screen, json: { durationMs, objects: source.size, lag }, verdict: lag === null ? 'unknown' : 'pass' }
}
