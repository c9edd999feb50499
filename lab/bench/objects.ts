// How long an attachment takes from the primary's object store to those of the other regions.
import { runDrill } from '#drill/run-drill.ts'
import { attachmentsOf, foundIn } from '#measure/final-reads/object-reads.ts'
import { RegionPostgres } from '#measure/final-reads/region-postgres.ts'
import { percentile } from '#measure/service.ts'
import { readOrders } from '#measure/workloads/orders.ts'
import { attachmentBytes } from '#protocol/attachments.ts'
import { otherRegions } from '#protocol/layout.ts'
import { runbook } from '#protocol/runbook.ts'
import { formatMs } from '#runbook/objectives.ts'
import type { BenchOptions, BenchResult } from './bench.ts'

export const objectsTopology = { attachments: true }

const perSecond = 20
/** Of fewer there is no p99. */
const fewest = 100

type Arrived = ReadonlyMap<string, number>

/**
 * @param source and `copies`: when each order's attachment came into a store, by the machine's one monotonic clock
 * @returns null where one has not arrived, or there are too few: the slowest ones would be missing
 */
export function lagOf(
  source: Arrived,
  copies: readonly Arrived[],
): { p50Ms: number; p99Ms: number; maxMs: number } | null {
  const lags = [...source].flatMap(([id, ms]) => copies.map((copy) => (copy.get(id) ?? Number.NaN) - ms))
  if (source.size < fewest || lags.some(Number.isNaN)) return null
  const at = (share: number): number => percentile(lags, share) ?? 0
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) }
}

export async function benchObjects(options: BenchOptions): Promise<BenchResult> {
  const { world, durationMs } = options
  const { topology } = world
  const parsed = runbook.parse({
    title: 'Orders with attachments, and no fault',
    load: { rate: `${perSecond}/s`, reads: 0 },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 2s' },
    method: [{ hold: `${durationMs}ms` }],
  })
  const loaded = { name: 'bench-objects', file: 'bench-objects', runbook: { ...parsed, topology } }
  const { journal, folder } = await runDrill({ ...options, loaded, seed: 1, approve: () => Promise.resolve(false) })
  await using postgres = new RegionPostgres(world, topology.home)
  const { ids } = await readOrders(postgres, journal.drill)
  const rows = await attachmentsOf(world, topology.home, [...ids])
  const [source = new Map<string, number>(), ...copies] = await Promise.all(
    [topology.home, ...otherRegions(topology, topology.home)].map(
      async (region) => new Map((await foundIn(world, region, rows)).map(({ orderId, sinceMs }) => [orderId, sinceMs])),
    ),
  )
  // A drill that has not passed may have had another primary, or a store that started again.
  const lag = journal.verdict === 'pass' ? lagOf(source, copies) : null
  const screen = [
    `${formatMs(durationMs)} of ${perSecond} attachments/s, ${attachmentBytes / 1024} KiB each: ${source.size} objects`,
    lag === null
      ? `lag    unknown: it needs a drill that passes (${journal.verdict}), and ${fewest} objects that have arrived everywhere`
      : `lag    p50 ${formatMs(lag.p50Ms)}, p99 ${formatMs(lag.p99Ms)}, max ${formatMs(lag.maxMs)}`,
    `files  ${folder}`,
  ].join('\n')
  const verdict = lag === null && journal.verdict === 'pass' ? 'unknown' : journal.verdict
  return { screen, json: { durationMs, objects: source.size, lag, folder }, verdict }
}
