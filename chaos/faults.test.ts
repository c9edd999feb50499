// The fault life cycle in a fake world: ledger ordering, healing from the ledger entry, and detection of silent failures.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { FaultSpec } from '#schema/faults/faults.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a } from '#test/fixtures/layouts.ts'
import { leaseMs } from '#schema/faults/fault-lease.ts'
import { FaultUnproven } from './fault.ts'
import { healAll } from './heal.ts'
import { healFault, injectFault, proveFault } from './inject.ts'
import { parseFault } from './fault-schema.ts'

const specs: readonly FaultSpec[] = [
  parseFault({ id: 'outage', kind: 'power-loss', target: 'region a' }),
  parseFault({ id: 'cut', kind: 'partition', target: 'region a' }),
  parseFault({ id: 'stay', kind: 'partition', target: 'region a', clients: 'stay', class: 'control' }),
  parseFault({ id: 'frozen', kind: 'region-freeze', target: 'region b' }),
  parseFault({ id: 'slow', kind: 'link-degrade', target: 'a <-> b,c', delay: '1s', class: 'replication' }),
  parseFault({ id: 'dead', kind: 'container-kill', target: 'controller.*, etcd.a' }),
]

for (const spec of specs) {
  const label = `${spec.kind} (${spec.id})`

  void test(`${label}: writes the ledger entry before changing anything`, async () => {
    const world = createFakeWorld()
    await injectFault(world, 'drill', spec)
    const first = world.done.findIndex((call) => !call.startsWith('GET'))
    assert.equal(world.done[first], `PUT /ledger drill.${spec.id}`)
  })

  void test(`${label}: is verified, heals from its ledger entry, and erases the entry last`, async () => {
    const world = createFakeWorld()
    await injectFault(world, 'drill', spec)
    const entry = world.ledger[0]
    assert.ok(entry)
    assert.notEqual(await proveFault(world, entry), '')
    await healFault(world, entry)
    assert.deepEqual([world.ledger, world.links], [[], []])
    assert.ok((await world.containers()).every((container) => container.state === 'running'))
    assert.equal(world.done.at(-1), `DELETE /ledger drill.${spec.id}`)
  })

  void test(`${label}: another process can heal it, and healing is idempotent`, async () => {
    const world = createFakeWorld()
    await injectFault(world, 'drill', spec)
    const report = await healAll(world)
    assert.deepEqual(report.left, [])
    assert.ok(report.healed.length > 0)
    assert.deepEqual([world.ledger, world.links], [[], []])
    assert.ok((await world.containers()).every((container) => container.state === 'running'))
    assert.deepEqual(await healAll(world), { healed: [], left: [] })
  })
}

void test('every link change has an expiry', async () => {
  for (const spec of specs) {
    const world = createFakeWorld()
    await injectFault(world, 'drill', spec)
    assert.ok(
      world.links.every((change) => change.expiresInMs === leaseMs),
      spec.id,
    )
  }
})

void test('a region loses its links before its first container dies', async () => {
  const world = createFakeWorld()
  await injectFault(world, 'drill', parseFault({ id: 'x', kind: 'power-loss', target: 'region c' }))
  const cut = world.done.indexOf('POST /links')
  const kill = world.done.findIndex((call) => call.startsWith('kill'))
  assert.ok(cut >= 0 && cut < kill)
})

void test('a freeze fails verification if a pause failed silently', async () => {
  const world = createFakeWorld()
  world.stuck.add('redis.b')
  const { entry } = await injectFault(
    world,
    'drill',
    parseFault({ id: 'x', kind: 'region-freeze', target: 'region b' }),
  )
  await assert.rejects(proveFault(world, entry), (error) => {
    return error instanceof FaultUnproven && error.message.includes('redis.b')
  })
})

const crashed: LedgerEntry = {
  id: 'drill.crash',
  drill: 'drill',
  kind: 'process-crash',
  target: 'postgres.a',
  detail: { target: 'postgres.a', process: 'postgres', victims: {} },
  injectedNs: '1',
  expiresNs: '2',
}
const agentStatus = (state: AgentStatus['state']): AgentStatus => ({
  region: a,
  incarnation: 'one',
  state,
  promised: 1,
  consistent: true,
  disk: 'disk-1',
  empty: false,
  position: null,
  history: [],
  following: null,
  streaming: false,
  epochCommitted: false,
  followers: [],
  responsive: false,
  systemIdentifier: '1',
})

void test('a crash of Postgres is healed once the agent responds, even if the node still needs a rebuild', async () => {
  const world = createFakeWorld()
  world.responses.set('postgres.a', [agentStatus('crashed'), { ...agentStatus('stopped'), consistent: false }])
  assert.match(await healFault(world, crashed), /its server responds/)
})

void test('a partial injection is rolled back immediately', async () => {
  const world = createFakeWorld()
  const refusing = { ...world, kill: () => Promise.reject(new Error('Docker failed')) }
  const spec = parseFault({ id: 'x', kind: 'power-loss', target: 'region a' })
  await assert.rejects(injectFault(refusing, 'drill', spec), /Docker failed/)
  assert.deepEqual([world.ledger, world.links], [[], []])
})

void test('a fault stays in the ledger if both its injection and its rollback fail', async () => {
  const world = createFakeWorld()
  const broken = (): Promise<never> => Promise.reject(new Error('Docker failed'))
  const refusing = { ...world, kill: broken, start: broken }
  const spec = parseFault({ id: 'x', kind: 'power-loss', target: 'region a' })
  await assert.rejects(injectFault(refusing, 'drill', spec), /the rollback also failed .*firedrill fault heal/)
  assert.equal(world.ledger.length, 1)
})

void test('a fault that was only partly injected before its drill was killed is healed', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'drill', parseFault({ id: 'x', kind: 'power-loss', target: 'region a' }))
  world.links.length = 0
  world.setState('app.a', 'running')
  await healAll(world)
  assert.equal(world.ledger.length, 0, entry.id)
  assert.ok((await world.containers()).every((container) => container.state === 'running'))
})

void test('healAll restores paused and dead containers without a ledger entry, starting with the WAN', async () => {
  const world = createFakeWorld()
  world.setState('wan', 'exited')
  world.setState('kafka.c', 'paused')
  await healAll(world)
  assert.equal(world.done[0], 'start wan')
  assert.equal(world.stateOf('kafka.c'), 'running')
})

void test('a failed heal is reported and does not block other heals', async () => {
  const world = createFakeWorld()
  await injectFault(world, 'drill', parseFault({ id: 'cut', kind: 'partition', target: 'region a' }))
  world.ledger.push({ ...world.ledger[0]!, id: 'drill.odd', kind: 'no-such-kind' })
  const { healed, left } = await healAll(world)
  assert.equal(world.links.length, 0)
  assert.ok(healed.some((line) => line.includes('partition')))
  assert.ok(left.some((line) => line.includes('no-such-kind')))
})

for (const byMs of [3_600_000, -3_600_000])
  void test(`a wall clock jump of ${byMs / 1000} s does not affect the heal timeout`, async (context) => {
    const world = createFakeWorld()
    const { entry } = await injectFault(
      world,
      'drill',
      parseFault({ id: 'x', kind: 'container-pause', target: 'app.b' }),
    )
    world.stuck.add('app.b')
    let offsetMs = 0
    const real = Date.now.bind(Date)
    context.mock.method(Date, 'now', () => real() + offsetMs)
    const healing = healFault(world, entry, 400)
    offsetMs = byMs
    const beganMs = performance.now()
    await assert.rejects(healing, /could not heal .*: waited 0\.4 s/)
    const tookMs = performance.now() - beganMs
    assert.ok(tookMs >= 300 && tookMs < 5000, `took ${tookMs} ms instead of about 400 ms`)
  })

void test('a power loss kills one container at a time', async () => {
  const world = createFakeWorld()
  let [inFlight, maxConcurrent] = [0, 0]
  const kill: typeof world.kill = async (targets) => {
    inFlight += targets.length
    maxConcurrent = Math.max(maxConcurrent, inFlight)
    await world.kill(targets)
    inFlight -= targets.length
  }
  const counting = { ...world, kill }
  await injectFault(counting, 'drill', parseFault({ id: 'x', kind: 'power-loss', target: 'region c' }))
  assert.equal(maxConcurrent, 1)
})

void test('power loss freezes the region at once and kills it only after the failover', async () => {
  const world = createFakeWorld()
  await injectFault(world, 'drill', parseFault({ id: 'x', kind: 'power-loss', target: 'region c' }))
  const steps = world.done.flatMap((call) => /^(POST \/links|pause|sleep|kill)/.exec(call)?.[0] ?? [])
  assert.deepEqual([...new Set(steps)], ['POST /links', 'pause', 'sleep', 'kill'])
})

void test('a power loss that is healed while the region is frozen leaves every container running', async () => {
  const world = createFakeWorld()
  const sleep = async (): Promise<void> => void (await healFault(world, world.ledger[0]!))
  await injectFault({ ...world, sleep }, 'drill', parseFault({ id: 'x', kind: 'power-loss', target: 'region c' }))
  assert.ok((await world.containers()).every((container) => container.state === 'running'))
})
