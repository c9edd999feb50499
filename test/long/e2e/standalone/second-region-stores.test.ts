// Compares what a drill reports about the stores of a generated second region with the stores' own clients.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { parse } from 'yaml'
import { journal as journalShape } from '#test/fixtures/journal-schema.ts'
import { resultOf } from '#schema/journal/rules.ts'
import type { Operation } from '#schema/load/operation.ts'
import { regionA, regionB } from '#features/second-region/topology.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { products } from '#test/fixtures/managed-databases.ts'
import { cliEntryPoint } from '#test/rigs/firedrill.ts'
import { openWorld } from '#test/rigs/open-world.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8')

/** @param selection the runbook, and the options that select its case */
async function drill(
  context: TestContext,
  selection: readonly string[],
  services: object,
  topology: object,
  files = {},
) {
  const name = testWorldName('stores')
  const firedrill = (cwd: string, ...argv: string[]) =>
    runProcess([process.execPath, cliEntryPoint, ...argv, '--world', name], { cwd })
  context.after(() => firedrill(checkout, 'down'))
  const folder = writeProject(context, {
    ...files,
    'docker-compose.yml': JSON.stringify({ services }),
    'firedrill.yaml': JSON.stringify({ ...topology, compose: 'docker-compose.yml' }),
  })
  const { exitCode, stdout, stderr } = await firedrill(folder, 'run', ...selection, '--rate', '10', '--no-dashboard')
  const output = stderr + stdout
  context.diagnostic(output)
  assert.ok(exitCode < 3, output)
  const operations = read(folder, 'drills/latest/ops.ndjson').trim().split('\n')
  const acked = operations
    .map((line) => JSON.parse(line) as Operation)
    .filter(({ kind, outcome }) => kind === 'write' && outcome === 'ok')
  /** Returns the lines of output. */
  async function query(service: string, ...argv: string[]): Promise<ReadonlySet<string>> {
    await using world = await openWorld(name)
    const result = await world.exec({ site: service.endsWith('-b') ? regionB : regionA, service }, argv)
    assert.equal(result.exitCode, 0, result.stderr)
    return new Set(result.stdout.trim().split('\n'))
  }
  const journal = journalShape.parse(JSON.parse(read(folder, 'drills/latest/journal.json')))
  return { journal, summary: stdout, acked, query }
}

const listCharges = '"SELECT name FROM charges"'
/** `list` is a shell command that prints the stored keys. */
const databases = {
  Postgres: { ...products.postgres, list: `psql -U notes -Atc ${listCharges}` },
  MariaDB: { ...products.mysql, list: `mariadb -uspare -p"$DB_PASSWORD" notes -Ne ${listCharges}` },
  MySQL: {
    url: products.mysql.url,
    service: {
      image: process.env['TEST_MYSQL_IMAGE'],
      environment: { MYSQL_ROOT_PASSWORD: 'hunter2', MYSQL_DATABASE: 'notes' },
    },
    list: `mysql -uroot -p"$DB_PASSWORD" notes -Ne ${listCharges}`,
  },
  Redis: { ...products.redis, list: 'redis-cli -p 6380 -a "$DB_PASSWORD" LRANGE charges 0 -1' },
}

/** region-loss-lagging, with a failback. The step `exec` saves what the promoted server has. */
function laggingRunbook(list: string): string {
  const runbook = parse(
    read(checkout, 'runbooks/second-region/region-loss-lagging.yaml').replace('permanent: true,', ''),
  )
  const save = { exec: { in: 'db-b', command: `${list} >/tmp/promoted` } }
  const failback = [{ heal: 'lag' }, { heal: 'outage' }, { action: 'failback' }, { 'wait-for': { event: 'steady' } }]
  // If the failback is the drill's last command, it leaves region b without a standby.
  const useStandby = { exec: { in: 'db-b', command: 'true' } }
  return JSON.stringify({ ...runbook, method: [...runbook.method, save, ...failback, useStandby] })
}

for (const [name, { url, service, list }] of Object.entries(databases)) {
  const skip = 'image' in service && service.image === undefined && 'set TEST_MYSQL_IMAGE, for example to mysql:8.4'
  void test(`${name}: the lost writes are those that the promoted replica lacks`, { skip }, async (context) => {
    const app = {
      image: 'firedrill-runtime',
      init: true,
      command: ['node', 'app.cjs', url, 'autocommit'],
      volumes: ['./app.cjs:/firedrill/app.cjs:ro'],
    }
    const workload = { write: { put: 'http://app:8080/{key}' }, read: { get: 'http://app:8080/{key}' } }
    const files = { 'app.cjs': read(checkout, 'test/fixtures/retrying-app.cjs'), 'lag.yaml': laggingRunbook(list) }
    const db = {
      ...service,
      environment: { ...('environment' in service && service.environment), DB_PASSWORD: 'hunter2' },
    }
    // The image of Redis has a volume that this server does not use.
    const accept = { tables: ['Cache'], parts: name === 'Redis' ? ['db:/var/lib/firedrill/redis'] : [] }
    const topology = { dependencies: { db: { url } }, workload, accept }
    const { journal, acked, query } = await drill(context, ['lag.yaml'], { app, db }, topology, files)

    const keysOf = (writes: readonly Operation[]) => new Set(writes.map(({ key }) => key))
    const { lastNs } = journal.faults.find(({ id }) => id === 'outage')!
    const earlier = keysOf(acked.filter(({ sentNs }) => BigInt(sentNs!) < BigInt(lastNs)))
    const lost = earlier.difference(await query('db-b', 'cat', '/tmp/promoted'))
    context.diagnostic(`the promoted server lacked ${lost.size} of ${earlier.size}; ${acked.length} in all`)
    assert.ok(lost.size > 0 && acked.length > earlier.size)
    assert.equal(journal.rpo['database']!.lostCount, lost.size)
    // The failback has lost nothing, and region b follows again.
    for (const server of ['db', 'db-b'])
      assert.deepEqual(keysOf(acked).difference(await query(server, 'sh', '-c', list)), lost)
    assert.equal(journal.verdict, 'pass')
  })
}

/** The Celery example, with a further service that nothing uses. */
async function drillCelery(context: TestContext, secondRegion: object) {
  const folder = join(checkout, 'examples/apps/celery')
  const { services } = parse(read(folder, 'compose.yaml'), { merge: true })
  for (const service of Object.values<{ build: string }>(services)) service.build = join(folder, service.build)
  services.spare = { ...services.broker }
  const topology = {
    ...parse(read(folder, 'topology.yaml')),
    'second-region': secondRegion,
    accept: { parts: ['spare'] },
  }
  topology.dependencies.broker = { url: 'redis://broker' }
  const result = await drill(context, ['region-loss', '--case', 'under-load'], services, topology, {
    '.env': `${read(folder, '.env')}\nACKS_LATE=yes`,
  })
  async function findUnmailed(): Promise<ReadonlySet<string>> {
    const keys = await result.query('db', 'psql', '-Ushop', '-Atc', 'TABLE orders EXCEPT TABLE receipts')
    return new Set(result.acked.map(({ key }) => key)).intersection(keys)
  }
  return { ...result, findUnmailed }
}

void test('Celery loses exactly its queued jobs without a replica of its broker', async (context) => {
  const { journal, summary, findUnmailed } = await drillCelery(context, {})
  const { size } = await findUnmailed()
  context.diagnostic(`${size} acknowledged orders have no receipt`)
  assert.ok(size > 5)
  assert.equal(journal.verdict, 'fail')
  assert.partialDeepStrictEqual(resultOf(journal, 'writes-arrive').reason.split('; '), [`${size} were lost`])
  assert.match(summary, /replicate:\n {4}- broker$/m)
})

void test('Celery passes with that replica, and without a service that it does not need', async (context) => {
  const { journal, findUnmailed } = await drillCelery(context, {
    replicate: ['broker'],
    'first-region-only': ['spare'],
  })
  const { size } = await findUnmailed()
  const { reason } = resultOf(journal, 'writes-arrive')
  context.diagnostic(`${size} acknowledged orders have no receipt`)
  assert.equal(journal.verdict, 'pass')
  assert.equal(Number(/(\d+) more had not reached/.exec(reason)?.[1] ?? 0), size)
})

void test('Celery fails if its broker is in the first region only, and the summary names it', async (context) => {
  const { journal, summary } = await drillCelery(context, { 'first-region-only': ['broker', 'spare'] })
  assert.equal(journal.verdict, 'fail')
  assert.match(summary, /broker is lost: app and worker used it, and nothing replaces it/)
})
