// How the RTO of cold standby grows with the data: the same region loss at several sizes, and a straight line through them.
import { readyWorld } from '#drill/ready-world.ts'
import { renderTable } from '#report/distribution.ts'
import { formatMs } from '#runbook/objectives.ts'
import { type LoadedRunbook, loadRunbook } from '#runbook/validate.ts'
import { messageOf } from '#runtime/message-of.ts'
import { until } from '#runtime/wait.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { listBackups, primaryOf, runSql, takeBackup } from '#world/view/backups.ts'
import { stepHome } from '#world/view/step-home.ts'
import type { BenchOptions, BenchResult } from './bench.ts'
import { runOnce, troubleLines, worstVerdict } from './failover.ts'
import type { FinishedRun } from './state.ts'

export const restoreTopology = { pattern: 'cold-standby' } as const

const settlesWithinMs = 3_600_000
const rowBytes = 1170
const mostRowsAtOnce = 50_000
const terabyte = 1e12
/** Of the time that the line gains from the smallest size to the largest. */
const mostMissShare = 0.25

/** Half of each row is what compression can't help with. */
const fill = (rows: number): string =>
  `CREATE TABLE IF NOT EXISTS ballast (id bigint GENERATED ALWAYS AS IDENTITY, filling text);
  INSERT INTO ballast (filling) SELECT repeat(md5(n::text), 16) || (SELECT string_agg(md5(random()::text || n || part), '') FROM generate_series(1, 16) AS part)
  FROM generate_series(1, ${rows}) AS n`
const clusterBytes = 'SELECT sum(pg_database_size(oid)) FROM pg_database'
/** Of all rows, in any order. */
const checksum = `SELECT count(*) || ' rows, ' || coalesce(sum(('x' || left(md5(ballast::text), 15))::bit(60)::bigint), 0) FROM ballast`

export interface SizeMeasured {
  /** Of the cluster, and of its full backup in the store. */
  readonly bytes: number
  readonly storedBytes: number
  /** Count and checksum of the rows in the source, and in the restored primary. Null: no other region became primary. */
  readonly source: string
  readonly restored: string | null
  readonly run: FinishedRun
}

/** Without its failback, and with time for any size. */
async function regionLoss(): Promise<LoadedRunbook> {
  const waits = ['method[2].wait-for.within=1h', 'method[5].wait-for.within=1h']
  const set = ['objectives={ rpo: 5s }', 'load.rate=20/s', 'method[0].hold=5s', 'method[3].hold=10s', ...waits]
  const loaded = await loadRunbook('region-loss', { topology: restoreTopology, set, canApprove: false })
  const { method } = loaded.runbook
  const failback = method.findIndex(({ action }) => action !== undefined)
  return { ...loaded, runbook: { ...loaded.runbook, method: method.slice(0, failback) } }
}

/** Copies of much data take longer than a drill waits for its world. */
async function settle(world: RunningWorld, { progress, signal }: BenchOptions): Promise<void> {
  const missing = await progress.step('Every object store has all of it', (note) =>
    until(() => stepHome(world), settlesWithinMs, signal, note),
  )
  if (missing.length > 0) throw new EnvironmentError(`the world has not settled in an hour: ${missing.join('; ')}`)
}

async function growTo(world: RunningWorld, bytes: number, { signal }: BenchOptions): Promise<void> {
  const { home } = world.topology
  for (let rows = 0; ;) {
    signal.throwIfAborted()
    await runSql(world, home, fill(rows))
    rows = Math.min(mostRowsAtOnce, Math.floor((bytes - Number(await runSql(world, home, clusterBytes))) / rowBytes))
    if (rows < mostRowsAtOnce / 100) return
  }
}

async function measureSize(options: BenchOptions, bytes: number, loaded: LoadedRunbook): Promise<SizeMeasured> {
  const { world, progress, signal } = options
  const { home } = world.topology
  await settle(world, options)
  await readyWorld(world, { ...options, remake: (why) => Promise.reject(new EnvironmentError(why)) })
  await progress.step(`Fill to ${Math.round(bytes / 1e6)} MB`, () => growTo(world, bytes, options))
  // The first read of new rows writes each page into the WAL. After the backup, the restore would have to fetch all of that too.
  await runSql(world, home, 'VACUUM ballast')
  const source = await runSql(world, home, checksum)
  await settle(world, options)
  const { label } = await progress.step('Full backup', () => takeBackup(world, 'full'))
  const look = async (): Promise<readonly string[]> => {
    const lists = await Promise.all(world.topology.regions.map((region) => listBackups(world, region)))
    return lists.every(({ backups }) => backups.some((each) => each.label === label)) ? [] : ['it is being copied']
  }
  await progress.step('Every object store has it', (note) => until(look, settlesWithinMs, signal, note))
  const backup = (await listBackups(world, home)).backups.find((each) => each.label === label)
  const run = await runOnce({ ...options, loaded, seed: 1 })
  signal.throwIfAborted()
  const primary = await primaryOf(world)
  const restored = primary === home ? null : await runSql(world, primary, checksum)
  return { bytes: backup?.bytes ?? bytes, storedBytes: backup?.storedBytes ?? 0, source, restored, run }
}

/** By least squares. Null: fewer than three sizes have a time (any two lie on a line), it does not grow with them, or chance weighs as much as the size. */
export function fitLine(
  points: readonly { readonly bytes: number; readonly ms: number }[],
): { readonly fixedMs: number; readonly msPerByte: number; readonly worstMissMs: number } | null {
  if (points.length < 3) return null
  const mean = (of: (point: (typeof points)[number]) => number): number =>
    points.reduce((sum, each) => sum + of(each), 0) / points.length
  const [bytes, ms] = [mean((each) => each.bytes), mean((each) => each.ms)]
  const msPerByte = mean((each) => (each.bytes - bytes) * (each.ms - ms)) / mean((each) => (each.bytes - bytes) ** 2)
  if (!(msPerByte > 0) || !Number.isFinite(msPerByte)) return null
  const fixedMs = ms - msPerByte * bytes
  const misses = points.map((each) => Math.abs(fixedMs + msPerByte * each.bytes - each.ms))
  const worstMissMs = Math.max(...misses)
  const sizes = points.map((each) => each.bytes)
  const growthMs = msPerByte * (Math.max(...sizes) - Math.min(...sizes))
  return worstMissMs > mostMissShare * growthMs ? null : { fixedMs, msPerByte, worstMissMs }
}

export function restoreSummary(measured: readonly SizeMeasured[]): BenchResult {
  const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`
  const time = (ms: number | null): string => (ms === null ? 'unknown' : formatMs(ms))
  const rows = measured.map(({ bytes, storedBytes, source, restored, run }) => [
    megabytes(bytes),
    megabytes(storedBytes),
    time(run.firstWriteMs),
    time(run.restoredMs),
    String(run.lost ?? 'unknown'),
    source === restored ? `equal: ${source}` : `DIFFER: ${source}; restored: ${restored ?? 'nothing'}`,
  ])
  const fit = fitLine(
    measured.flatMap(({ bytes, run }) => (run.firstWriteMs === null ? [] : [{ bytes, ms: run.firstWriteMs }])),
  )
  const told =
    fit === null
      ? [
          'No line, so the time for 1 TB is unknown: it needs three times that grow steadily with the sizes. Try more sizes, and larger ones.',
        ]
      : [
          `First write = ${formatMs(fit.fixedMs)} + data at ${Math.round(1 / fit.msPerByte / 1000)} MB/s; no drill is more than ${formatMs(fit.worstMissMs)} from that line.`,
          `1 TB would take ${((fit.fixedMs + fit.msPerByte * terabyte) / 3_600_000).toFixed(1)} h, if the line held that far: the same disk and processors, data that compresses as well, and a full backup just before the loss. Here the backup may still be in the machine's memory.`,
        ]
  const runs = measured.map(({ run }) => run)
  const table = renderTable([['data', 'backup', 'first write', 'restored', 'lost', 'rows and their checksum'], ...rows])
  return {
    screen: [table, '', ...told, ...troubleLines(runs)].join('\n'),
    json: { sizes: measured, fit },
    verdict: measured.some(({ source, restored }) => source !== restored) ? 'fail' : worstVerdict(runs),
  }
}

/** The data that it adds is removed again; its backups stay in the stores. */
export async function benchRestore(options: BenchOptions): Promise<BenchResult> {
  const { world, signal } = options
  const loaded = await regionLoss()
  const measured: SizeMeasured[] = []
  try {
    for (const bytes of options.sizes.toSorted((left, right) => left - right))
      measured.push(await measureSize(options, bytes, loaded))
  } catch (error) {
    if (measured.length === 0 && !signal.aborted) throw error
    const summary = restoreSummary(measured)
    const verdict = summary.verdict === 'fail' ? 'fail' : 'unknown'
    return { ...summary, screen: `${summary.screen}\nThe next size was not measured: ${messageOf(error)}`, verdict }
  } finally {
    // Without a primary there is nobody to remove it from.
    await primaryOf(world)
      .then((primary) => runSql(world, primary, 'DROP TABLE IF EXISTS ballast'))
      .catch(() => {})
  }
  return restoreSummary(measured)
}
