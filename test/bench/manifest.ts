// The time and memory of a manifest, next to those of the server's own dump and of sha256sum.
import assert from 'node:assert/strict'
import { availableParallelism, loadavg } from 'node:os'
import { fileURLToPath } from 'node:url'
import { EnvironmentError } from '#util/errors.ts'
import { worldLabel } from '#world/docker/world-containers.ts'
import { toolImage } from '#test/rigs/manifests.ts'
import { buildMariadbImage } from '#test/rigs/mysql-server.ts'
import { Rig } from '#test/rigs/rig.ts'
import { docker, run } from '#test/rigs/run-program.ts'
import { sql, startMysqlPair } from '#test/rigs/second-region-mysql.ts'
import { buildPostgresImage } from '#test/rigs/second-region-postgres.ts'
import { startReplicaPair } from '#test/rigs/second-region-replicas.ts'
import type { Usage } from './take-manifest.ts'

const rowCount = 10_000_000
const fileCount = 200_000
const fileBytes = 4096
const maxTimeRatio = 2
const maxMemoryRatio = 1.5

interface Subject {
  readonly name: string
  readonly size: number
  readonly container: string
  /** A store's URL, or the path of a mount. */
  readonly source: string
  /** Adds the rows or files with these numbers. */
  readonly fill: (first: number, last: number) => Promise<unknown>
  /** The program with which the manifest is compared. */
  readonly reference: readonly string[]
}

/** Each measurement has a process of its own, because the peak of memory cannot be reset. */
async function measure(container: string, ...argv: readonly string[]): Promise<Usage> {
  const script = fileURLToPath(import.meta.resolve('./take-manifest.ts'))
  return JSON.parse(await run(process.execPath, script, container, ...argv)) as Usage
}

/** Returns whether the manifest stays within both limits. */
async function benchSubject({ name, size, container, source, fill, reference }: Subject): Promise<boolean> {
  await fill(1, size / 10)
  const tenth = await measure(container, 'manifest', source)
  await fill(size / 10 + 1, size)
  // The first reading of new data also fills caches, and in Postgres sets hint bits.
  await measure(container, 'program', ...reference)
  const program = await measure(container, 'program', ...reference)
  const whole = await measure(container, 'manifest', source)
  assert.deepEqual([tenth.count, whole.count], [size / 10, size])
  const compare = (metric: keyof Usage, base: Usage): string =>
    `${whole[metric].toFixed(1)} / ${base[metric].toFixed(1)} = ${(whole[metric] / base[metric]).toFixed(2)}`
  console.log(`${name}, ${size.toLocaleString('en')}:
  elapsed s, manifest / reference  ${compare('seconds', program)}
  CPU s, manifest / reference      ${compare('cpuSeconds', program)}
  peak MB, whole / tenth           ${compare('peakMb', tenth)}
  load average                     ${loadavg()[0]!.toFixed(1)} on ${availableParallelism()} cores`)
  return whole.seconds <= maxTimeRatio * program.seconds && whole.peakMb <= maxMemoryRatio * tenth.peakMb
}

async function benchPostgres(): Promise<boolean> {
  const source = 'postgres://first:secret@db/app'
  const environment = { POSTGRES_USER: 'first', POSTGRES_PASSWORD: 'secret', POSTGRES_DB: 'app' }
  await using pair = await startReplicaPair(source, { image: await buildPostgresImage(), environment })
  // The image lacks the JIT library.
  const psql = (text: string) => pair.a.run(['psql', '-U', 'first', '-c', `SET jit = off; ${text}; CHECKPOINT`, 'app'])
  await psql('CREATE UNLOGGED TABLE orders (id int, item text, total int)')
  return await benchSubject({
    name: 'Postgres rows',
    size: rowCount,
    container: pair.a.host,
    source,
    fill: (first, last) =>
      psql(`INSERT INTO orders SELECT n, lpad(n::text, 32, 'item'), n FROM generate_series(${first}, ${last}) n`),
    reference: ['pg_dumpall', '-U', 'first'],
  })
}

async function benchMariadb(): Promise<boolean> {
  await buildMariadbImage()
  await using pair = await startMysqlPair('firedrill-mariadb')
  const { host, url } = pair.a
  await sql(pair.a, 'CREATE TABLE orders (id int PRIMARY KEY, item varchar(40), total int)')
  const insert = "SET sql_log_bin = 0; INSERT orders SELECT seq, LPAD(seq, 32, 'item'), seq"
  return await benchSubject({
    name: 'MariaDB rows',
    size: rowCount,
    container: host,
    source: `mysql://root:${encodeURIComponent(url.password)}@db/app`,
    fill: (first, last) => sql(pair.a, `${insert} FROM seq_${first}_to_${last}`),
    reference: ['mariadb-dump', `--host=${host}`, '--user=root', `--password=${url.password}`, '--routines', 'app'],
  })
}

async function benchFiles(): Promise<boolean> {
  await using rig = await Rig.open('manifest')
  const options = [`--label=${worldLabel}=${rig.name}`, '--network=none', '--user=root', '--volume=/data']
  const container = await docker('run', '--detach', ...options, '--entrypoint=sleep', toolImage, 'infinity')
  const create = `mkdir /data/$0; head -c "$1" /dev/urandom | split -a 6 -b ${fileBytes} - /data/$0/; sync -f /data`
  return await benchSubject({
    name: 'Files',
    size: fileCount,
    container,
    source: '/data',
    fill: (first, last) =>
      docker('exec', container, 'sh', '-ec', create, `${first}`, `${(last - first + 1) * fileBytes}`),
    reference: ['sh', '-c', 'find /data -type f -print0 | xargs -0 sha256sum'],
  })
}

export async function benchManifest(): Promise<void> {
  const results = [await benchPostgres(), await benchMariadb(), await benchFiles()]
  if (results.includes(false))
    throw new EnvironmentError(
      `a manifest took more than ${maxTimeRatio} times as long as its reference, or ${maxMemoryRatio} times the memory for a tenth. On a busy machine, compare the CPU times`,
    )
}
