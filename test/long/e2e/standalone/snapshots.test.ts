// Resets one world again and again, and compares its files and stores with those after the setup.
import assert from 'node:assert/strict'
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { stringify } from 'yaml'
import { topologyFromOptions } from '#cli/options/topology-options.ts'
import { WorldManager } from '#cli/target/world-manager.ts'
import { implicitRegion } from '#schema/topology/layout.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { checkout } from '#world/host/checkout.ts'
import { keepWorld, markChanged } from '#world/reset/data-state.ts'

const name = testWorldName('snapshots')
const folder = mkdtempSync(join(tmpdir(), 'firedrill-snapshots-'))
const apps = join(checkout, 'examples/apps')
cpSync(join(apps, 'node-postgres'), join(folder, 'app'), { recursive: true })
mkdirSync(join(folder, 'uploads'))
after(async () => {
  await firedrill('down', '--world', name)
  rmSync(folder, { recursive: true })
})

const services = {
  app: {
    build: './app',
    depends_on: { db: { condition: 'service_healthy' } },
    environment: { DATABASE_URL: 'postgres://notes:fixture-password@db/notes' },
  },
  db: {
    build: join(apps, 'postgres'),
    environment: { POSTGRES_USER: 'notes', POSTGRES_PASSWORD: 'fixture-password', POSTGRES_DB: 'notes' },
    volumes: ['/var/lib/postgresql/data'],
    healthcheck: { test: ['CMD', 'pg_isready', '-U', 'notes'], interval: '2s' },
  },
  cache: {
    build: { context: apps, dockerfile: 'redis-cache/Dockerfile' },
    command: ['redis-server', '--dir', '/tmp', '--save', '3600 1'],
  },
  files: {
    build: { context: apps, dockerfile: 'redis-cache/Dockerfile' },
    user: 'root',
    init: true,
    command: ['python3', '-m', 'http.server'],
    volumes: ['named:/named', '/anonymous', './uploads:/bound'],
  },
}
const places = '/named /anonymous /bound /opt'
const topology = {
  compose: 'compose.yaml',
  dependencies: { db: { url: 'postgres://notes:fixture-password@db/notes' } },
  regions: { [implicitRegion]: ['app', 'db', 'cache'] },
  outside: ['files'],
  disks: '256MiB',
  workload: { write: { put: 'http://app:8080/notes/{key}' } },
  setup: [
    { in: 'db', command: `psql -U notes -c 'CREATE UNLOGGED TABLE run AS SELECT gen_random_uuid()'` },
    { in: 'cache', command: 'redis-cli set seed 1' },
    {
      in: 'files',
      command: `for place in ${places}; do echo seed >$place/file; chown 123:456 $place/file; chmod 640 $place/file; done
        truncate -s 1G /named/sparse; python3 -c 'import os; os.setxattr("/named/file", "user.kind", b"seed")'`,
    },
  ],
}

async function inWorld<Result>(use: (world: DockerWorld) => Promise<Result>): Promise<Result> {
  writeFileSync(join(folder, 'compose.yaml'), stringify({ services, volumes: { named: {} } }))
  writeFileSync(join(folder, 'topology.yaml'), stringify(topology))
  await using manager = await WorldManager.open({ world: name, doing: 'test', interrupted: AbortSignal.any([]) })
  const world = await manager.restore(await topologyFromOptions({ topology: join(folder, 'topology.yaml'), set: [] }))
  await markChanged(world)
  return await use(world)
}

async function run(world: DockerWorld, service: string, script: string): Promise<string> {
  const site = service === 'files' ? null : implicitRegion
  const { exitCode, stdout, stderr } = await world.exec({ site, service }, ['sh', '-ec', script])
  assert.equal(exitCode, 0, stderr)
  return stdout.trim()
}

/** Differs each time the setup runs. */
const readRun = (world: DockerWorld) => run(world, 'db', 'psql -U notes -Atc "TABLE run"')
const readFiles = (world: DockerWorld) =>
  run(world, 'files', `for place in ${places}; do ls $place; stat -c %u:%g:%a $place/file; cat $place/file; done`)
let firstRun = ''

void test('a restore returns the files, rows and addresses that the setup left', async () => {
  const pod = { site: implicitRegion, service: 'pod-app' }
  const [files, addresses] = await inWorld(async (world) => {
    const before = [await readFiles(world), await world.addressesOf(pod)] as const
    firstRun = await readRun(world)
    await run(world, 'files', `for place in ${places}; do rm $place/file; touch $place/later; done`)
    await run(world, 'db', 'psql -U notes -c "DROP TABLE run, notes"')
    await run(world, 'cache', 'redis-cli flushall')
    await world.kill([pod])
    await world.replaceAddresses(pod, (await world.wan.readSharedNetwork()).alternates!)
    assert.notDeepEqual(await world.addressesOf(pod), before[1])
    return before
  })
  assert.equal(files.match(/123:456:640\nseed/g)?.length, 4)
  assert.notEqual(firstRun, '')
  await inWorld(async (world) => {
    assert.deepEqual([await readFiles(world), await readRun(world)], [files, firstRun])
    assert.deepEqual(await world.addressesOf(pod), addresses)
    assert.equal(await run(world, 'cache', 'redis-cli get seed'), '1')
    const script = `import os; print(os.getxattr("/named/file", "user.kind"), os.stat("/named/sparse").st_blocks)`
    assert.equal(await run(world, 'files', `python3 -c '${script}'`), "b'seed' 0")
  })
})

void test("an appended command keeps the snapshot's data, and runs only once", async () => {
  topology.setup.push({ in: 'cache', command: 'redis-cli incr seed' })
  for (let reset = 0; reset < 2; reset += 1)
    await inWorld(async (world) => {
      assert.deepEqual([await readRun(world), await run(world, 'cache', 'redis-cli get seed')], [firstRun, '2'])
    })
})

void test('an edit of the app repeats the setup, and a store without persistence loses nothing', async () => {
  appendFileSync(join(folder, 'app/pool.cjs'), '// edited')
  services.cache.command[4] = ''
  const runs = new Set([firstRun])
  for (const count of [2, 3])
    await inWorld(async (world) => {
      assert.equal(runs.add(await readRun(world)).size, count)
      assert.equal(await run(world, 'cache', 'redis-cli get seed'), '2')
      assert.doesNotMatch(await readFiles(world), /later/)
      await run(world, 'files', `for place in ${places}; do touch $place/later; done`)
      if (count === 3) await keepWorld(world)
    })
})

void test("a user's data is not discarded without consent", async () => {
  await assert.rejects(inWorld(readRun), /may contain your own data.*--restore/)
})
