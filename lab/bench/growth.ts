// How a world grows that is written to for long: what each store takes, by order, what every process remembers, and whether the world
// still fails over afterwards as a new one does.
import { runbook } from '#protocol/runbook.ts'
import { type Layout, valueOf } from '#protocol/layout.ts'
import { messageOf } from '#runtime/message-of.ts'
import { roomOf } from '#world/view/room.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { figureOf, unknownOf } from '#report/figures.ts'
import { RegionPostgres } from '#measure/final-reads/region-postgres.ts'
import { formatMs } from '#runbook/objectives.ts'
import { runDrill } from '#drill/run-drill.ts'
import { pause } from '#runtime/wait.ts'
import { renderTable, sum } from '#report/distribution.ts'
import { containerUsage, type Usage } from './usage.ts'
import type { BenchOptions, BenchResult } from './bench.ts'

const looks = 10
const mebibyte = 2 ** 20

/** Files on disk, in the first region of the world; all regions hold the same. */
const places = {
  orders: { service: 'postgres', path: '/var/lib/firedrill/postgres/data/base' },
  wal: { service: 'postgres', path: '/var/lib/firedrill/postgres/data/pg_wal' },
  kafka: { service: 'kafka', path: '/var/lib/firedrill/kafka' },
  redisFile: { service: 'redis', path: '/var/lib/firedrill/redis' },
  etcd: { service: 'etcd', path: '/var/lib/firedrill/etcd' },
} as const
type Place = keyof typeof places

type Memory = Readonly<Record<string, number>>

/** Bytes but for the first two. */
export interface Size extends Readonly<Record<Place, number>> {
  readonly atMs: number
  readonly orderCount: number
  /** What Redis keeps in memory, which is what bounds it. */
  readonly redis: number
  /** Anonymous memory of all containers of a service together, by its name. */
  readonly memory: Memory
}

async function sizeOf(world: RunningWorld, atMs: number): Promise<Size> {
  const site = world.topology.home
  await using postgres = new RegionPostgres(world, site)
  const [row] = await postgres.ask('SELECT count(*)::integer AS count FROM orders')
  const sizes = await Promise.all(
    Object.entries(places).map(async ([name, { service, path }]) => {
      const { stdout } = await world.exec({ site, service }, ['du', '-s', '--block-size=1', path])
      return [name, Number.parseInt(stdout, 10)] as const
    }),
  )
  return {
    ...(Object.fromEntries(sizes) as Record<Place, number>),
    atMs,
    orderCount: Number(row?.['count']),
    redis: valueOf(await roomOf(world), site).redis?.usedBytes ?? Number.NaN,
    memory: byService(await containerUsage(world)),
  }
}

function byService(containers: readonly Usage[]): Memory {
  const services = [...Map.groupBy(containers, ({ component }) => component)]
  return Object.fromEntries(services.map(([service, all]) => [service, sum(all.map((each) => each.anonymousBytes))]))
}

/** What an order takes for good, bytes: between two looks, so that what a new world has anyway is not in it. */
export function perOrder({ regions }: Layout, first: Size, last: Size): Readonly<Record<'redis' | 'disk', number>> {
  const orders = last.orderCount - first.orderCount
  const grown = (name: Place | 'redis'): number => (last[name] - first[name]) / orders
  // WAL is bounded, and etcd knows no orders.
  return { redis: grown('redis'), disk: regions.length * (grown('orders') + grown('kafka') + grown('redisFile')) }
}

/** Looks again and again while the work goes on; if that ends early, so does this. */
export async function lookDuring<Result>(
  work: Promise<Result>,
  paceMs: number,
  look: () => Promise<void>,
): Promise<Result> {
  const over = new AbortController()
  const isOver = async (): Promise<boolean> =>
    pause(paceMs, over.signal).then(
      () => false,
      () => true,
    )
  const looking = (async () => {
    while (!(await isOver())) await look()
  })()
  try {
    return await work
  } finally {
    over.abort()
    await looking
  }
}

export async function benchGrowth(options: BenchOptions): Promise<BenchResult> {
  const { world, durationMs, rate } = options
  const parsed = runbook.parse({
    title: `Write for ${formatMs(durationMs)}, then lose the primary region`,
    objectives: { rto: '10s', rpo: '0s' },
    load: { rate: `${rate}/s` },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 1s' },
    method: [
      { hold: `${durationMs}ms` },
      { fault: { id: 'outage', kind: 'power-loss', target: `region ${world.topology.home}` } },
      { 'wait-for': { event: 'failover-complete', within: '30s' } },
      { hold: '20s' },
      { heal: 'outage' },
      { 'wait-for': { event: 'resynced', within: '5m' } },
      { action: 'failback' },
      { hold: '10s' },
    ],
  })
  const loaded = { name: 'bench-growth', file: 'bench-growth', runbook: { ...parsed, topology: world.topology } }
  const beganMs = performance.now()
  const sizes: Size[] = []
  // One that fails is not worth an hour of writing.
  const missed: string[] = []
  const look = async (): Promise<void> => {
    await sizeOf(world, performance.now() - beganMs).then(
      (size) => sizes.push(size),
      (error: unknown) => missed.push(messageOf(error)),
    )
  }
  sizes.push(await sizeOf(world, 0))
  // The region is lost at the end of that time, and a look takes seconds in a large world.
  const isWhole = (): boolean => performance.now() - beganMs < durationMs * (1 - 1 / looks)
  const { journal, folder } = await lookDuring(
    runDrill({ ...options, loaded, seed: 1, approve: () => Promise.resolve(false) }),
    durationMs / looks,
    async () => {
      if (isWhole()) await look()
    },
  )
  await look()
  const [first, last] = [sizes[0], sizes.at(-1)] as [Size, Size]
  const each = perOrder(world.topology, first, last)
  const megabytes = (bytes: number): string => (bytes / mebibyte).toFixed(0)
  const columns = ['orders', 'wal', 'kafka', 'redisFile', 'etcd', 'redis'] as const
  const services = Object.keys(last.memory).toSorted()
  const memoryOf = ({ memory }: Size): number => Object.values(memory).reduce((sum, bytes) => sum + bytes, 0)
  const screen = [
    renderTable([
      ['after', 'orders', 'Postgres', 'WAL', 'Kafka', "Redis' file", 'etcd', 'Redis', 'memory of all'],
      ...sizes.map((size) => [
        formatMs(size.atMs),
        String(size.orderCount),
        ...columns.map((name) => megabytes(size[name])),
        megabytes(memoryOf(size)),
      ]),
    ]),
    `MiB, of region ${world.topology.home}; the last line is after the loss of that region and the failback`,
    renderTable([
      ['memory of all containers of', 'at first', 'at last'],
      ...services.map((name) => [name, megabytes(first.memory[name] ?? 0), megabytes(last.memory[name] ?? 0)]),
    ]),
    ...missed.map((reason) => `a look failed   ${reason}`),
    `an order takes  ${each.redis.toFixed(0)} bytes of each Redis, ${each.disk.toFixed(0)} of the disk that all regions share`,
    `the drill       ${journal.verdict}; first write ${figureOf(journal, 'rto.firstWriteMs', journal.rto.firstWriteMs, formatMs).text}`,
    ...unknownOf(journal).map(({ reason, figures }) => `unknown         ${figures.join(', ')}: ${reason}`),
    `files           ${folder}`,
  ].join('\n')
  return { screen, json: { sizes, bytesPerOrder: each, rto: journal.rto, folder }, verdict: journal.verdict }
}
