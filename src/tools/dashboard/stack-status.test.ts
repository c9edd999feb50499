import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { MemberRole } from '#schema/driver.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a, b, eu, na } from '#test/fixtures/layouts.ts'
import { multiWriterTopology } from '#test/fixtures/multi-writer.ts'
import { plainStack, plainTopology } from '#test/fixtures/plain-stack.ts'
import { listServices } from '#world/registry.ts'
import type { ContainerFacts } from '#schema/service.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { composeState } from './compose-state.ts'
import { emptyObservations } from './observed.ts'
import { cachingProbe, pollProblems, pollStackState } from './stack-status.ts'

async function stateWith(
  context: TestContext,
  roles: readonly MemberRole[],
  problems: readonly string[] = [],
  busyWith: string | null = null,
) {
  const members = plainTopology.regions.map((site, index) => ({ site, service: `db${index + 1}`, role: roles[index] }))
  context.mock.method(plainStack, 'roles', async () => ({ members }))
  context.mock.method(plainStack, 'problems', async () => problems)
  const containers = listServices(plainTopology).map(
    ({ site, service }) => ({ site, service, state: 'running' }) as ContainerFacts,
  )
  const observed = { ...emptyObservations('w', plainTopology), containers, busyWith }
  const world = { topology: plainTopology } as RunningWorld
  await pollProblems(world, observed)
  await pollStackState(world, observed, cachingProbe())
  context.mock.reset()
  return composeState(observed, 0)
}

void test('a plain stack shows its services and roles, without pods, epochs, steering or commands', async (context) => {
  const state = await stateWith(context, ['standby', 'primary', 'standby'])
  assert.deepEqual(state.headline, {
    tone: 'calm',
    text: 'db2 in eu-central-1 is primary',
    detail: 'nothing is broken',
  })
  assert.deepEqual(Object.values(state.regions)[1]?.facts, [['db2', 'primary', false]])
  assert.deepEqual(state.commands, [])
  assert.doesNotMatch(JSON.stringify(state), /pod-|epoch|steering/)
})

void test('two primaries or none are trouble', async (context) => {
  for (const role of ['primary', 'standby'] as const)
    assert.equal((await stateWith(context, [role, role, 'standby'])).headline.tone, 'trouble')
})

void test('the health check is reported, but does not run during a drill', async (context) => {
  const roles = ['primary', 'down', 'standby'] as const
  assert.equal((await stateWith(context, roles, ['disk full'])).headline.detail, 'disk full')
  assert.equal((await stateWith(context, roles, ['disk full'], 'run x')).headline.detail, 'db2.eu-central-1 down')
})

void test("a steered area shows its agent's route and overrides, or that they are unknown", () => {
  const observed = emptyObservations('w', multiWriterTopology)
  observed.steering[na] = {
    ...createFakeWorld().agents.of('glb.na'),
    routes: { main: { writes: { [b]: 1 }, reads: { [b]: 1 }, detail: 'via AS 65002' } },
    traffic: { version: '1', shifts: {}, drained: [a] },
  }
  const { areas } = composeState(observed, 0)
  assert.deepEqual(areas[na]?.steering, {
    writes: [b],
    reads: [b],
    summary: 'traffic → b',
    detail: 'via AS 65002 · a is drained',
  })
  assert.equal(areas[eu]?.steering?.summary, 'route unknown')
})

test('an unreachable host replaces the headline', () => {
  const swarm = { hosts: [{ name: 'lab', nodeId: 'n', sites: [plainTopology.home] }], underlayMtu: 1500, mtu: 1450 }
  const observed = { ...emptyObservations('w', { ...plainTopology, swarm }), hostEstimates: {} }
  const { headline, hosts } = composeState(observed, 0)
  assert.equal(headline.text, 'Host lab is unreachable')
  assert.match(hosts.join(), /^Host lab \(us-east-1\): UNREACHABLE/)
})

test('a slow probe gives its previous result and is not repeated, and a failed one gives null', async () => {
  const probe = cachingProbe()
  assert.equal(await probe('a', async () => 'first'), 'first')
  assert.equal(await probe('a', () => new Promise<string>(() => {})), 'first')
  assert.equal(await probe('a', async () => 'concurrent'), 'first')
  assert.equal(await probe('b', async () => 'first'), 'first')
  assert.equal(await probe('b', () => Promise.reject(new Error('down'))), null)
})
