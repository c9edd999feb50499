// The checks, the order of a failback and the heal, in a world that a person has failed over by hand.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { fenceFormerPrimary } from '#cli/commands/fault-heal-fence.ts'
import { loadDefinition } from '#compose/load/definition.ts'
import { fenceRegion } from '#run/steps/fence.ts'
import type { StateEntries } from '#schema/world/wan.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { readFenced } from '#world/fence.ts'
import { convergeOverrides } from '#world/steering/traffic.ts'
import { regionA, regionB } from '../topology.ts'
import { regionChecks, serviceChecks } from './checks.ts'
import { findObstacles } from './failback.ts'
import { instanceIn } from './replicas.ts'
import { writeCaughtUpRegion } from './state.ts'

async function createWorld(context: TestContext) {
  const services = { db: { image: 'postgres:17' }, app: { image: 'shop' } }
  const settings = {
    compose: 'docker-compose.yml',
    dependencies: { db: { url: 'postgres://postgres@db/notes' } },
    workload: { write: { put: 'http://app:8080/notes/{key}' } },
    'second-region': { active: true },
  }
  const files = { 'docker-compose.yml': JSON.stringify({ services }), 'topology.yaml': JSON.stringify(settings) }
  const definition = await loadDefinition(join(writeProject(context, files), 'topology.yaml'))
  const world = createFakeWorld(definition.topology)
  const groups = new Map<string, StateEntries>()
  world.wan.readState = async (group) => groups.get(group) ?? {}
  world.wan.changeState = async (group, changes) => {
    const entries = Object.entries({ ...groups.get(group), ...changes })
    groups.set(group, Object.fromEntries(entries.filter(([, value]) => value !== null)))
  }
  const replicas = new Set(['db-b.b'])
  world.onExec = (container, argv) => {
    const isWrite = argv.join(' ').includes('pg_current_xact_id')
    if (isWrite && replicas.has(container)) throw new Error('recovery is in progress')
    return ''
  }
  const scope = { world, definition, signal: context.signal }
  const stop = (...names: readonly string[]): void => names.forEach((name) => world.setState(name, 'exited'))
  const drain = () => convergeOverrides(world, { shifts: {}, drained: [regionA] })
  return { world, scope, replicas, stop, drain }
}

void test('services that were only stopped do not pass as fenced', async (context) => {
  const { world, scope, stop } = await createWorld(context)
  assert.ok((await regionChecks.fenced(scope, regionA)).includes('db is still running'))
  stop('db.a', 'app.a')
  assert.deepEqual(await regionChecks.fenced(scope, regionA), ['a heal could start db', 'a heal could start app'])
  await fenceRegion(world, regionA, scope.signal)
  assert.deepEqual(await regionChecks.fenced(scope, regionA), [])
})

void test('an app that runs has started only once it answers', async (context) => {
  const { world, scope } = await createWorld(context)
  const check = () => serviceChecks.started(scope, [instanceIn(world, regionB, 'app')])
  world.responses.set('client.b', [{ succeeded: 0, problem: 'ECONNREFUSED' }])
  assert.deepEqual(await check(), ['app-b does not answer (ECONNREFUSED)'])
  const response = { request: 'GET /', status: 200, body: '', hasRateLimit: false }
  world.responses.set('client.b', [{ succeeded: 1, problem: null, response }])
  assert.deepEqual(await check(), [])
})

void test('a region serves only if the users are sent to it, and their requests succeed', async (context) => {
  const { world, scope, drain } = await createWorld(context)
  const reply = { responses: [], id: null, hasLogin: false }
  world.responses.set('client.users', [
    { ...reply, isAccepted: false },
    { ...reply, isAccepted: true },
  ])
  assert.deepEqual(await regionChecks.serving(scope, regionB), ['the users are sent to region a'])
  await drain()
  assert.deepEqual(await regionChecks.serving(scope, regionB), ['the request "write" got no response'])
  assert.deepEqual(await regionChecks.serving(scope, regionB), [])
})

void test('a stage of the failback is refused until the earlier ones have worked', async (context) => {
  const { world, scope, replicas, stop, drain } = await createWorld(context)
  assert.deepEqual(await findObstacles(scope, 'rebuild'), ['region a is the primary'])
  await drain()
  assert.deepEqual(await findObstacles(scope, 'rebuild'), ['db-b refuses writes'])
  replicas.clear()
  assert.deepEqual(await findObstacles(scope, 'rebuild'), [])
  assert.deepEqual(await findObstacles(scope, 'stop-app'), ['db accepts writes, so it is not a replica'])
  replicas.add('db.a')
  assert.deepEqual(await findObstacles(scope, 'catch-up'), ['app-b is still running'])
  stop('app-b.b')
  assert.deepEqual(await findObstacles(scope, 'stop-stores'), ['region a has not received the last writes and files'])
  await writeCaughtUpRegion(world, regionA)
  assert.deepEqual(await findObstacles(scope, 'serve'), ['db-b is still running', 'db refuses writes'])
  stop('db-b.b')
  replicas.clear()
  assert.deepEqual(await findObstacles(scope, 'serve'), [])
  assert.deepEqual(await findObstacles(scope, 'standby'), ['region b is the primary'])
})

for (const sign of ['the users have moved', 'the replica is promoted'])
  void test(`a heal leaves the stopped region a fenced only after ${sign}`, async (context) => {
    const { world, stop, drain } = await createWorld(context)
    const setRole = (role: string) =>
      world.responses.set('client.b', [{ members: [{ service: 'db-b', role, problem: null }] }])
    stop('db.a', 'app.a')
    setRole('standby')
    assert.equal(await fenceFormerPrimary(world), null)
    assert.deepEqual(await readFenced(world), [])
    if (sign === 'the users have moved') await drain()
    else setRole('primary')
    assert.match((await fenceFormerPrimary(world))!, /^region a is fenced, so the heal does not start db and app\./)
    assert.deepEqual(await readFenced(world), ['app.a', 'db.a'])
  })
