// Link faults in a fake world: WAN requests, failed verification, and healing.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FaultSpec } from '#schema/faults/faults.ts'
import type { LinkChange } from '#schema/world/wan.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { skipPauses } from '#test/fixtures/skip-pauses.ts'
import { overrideGateway } from '#test/fixtures/override-gateway.ts'
import { FaultUnproven } from '../fault.ts'
import { healFault, injectFault, proveFault } from '../inject.ts'
import { parseFault } from '../fault-schema.ts'

function specOf(options: Record<string, unknown>): FaultSpec {
  return parseFault({ id: 'x', for: '30s', ...options })
}
const unproven =
  (expected: RegExp) =>
  (error: unknown): boolean =>
    error instanceof FaultUnproven && expected.test(error.message)

void test('a flapping cut passes its timing and expiry to the WAN', async () => {
  const world = createFakeWorld()
  await injectFault(world, 'd', specOf({ kind: 'partition', target: 'a -> b', flap: { down: '2s', up: '1s' } }))
  assert.deepEqual(world.links, [
    {
      id: 'd.x',
      from: ['a'],
      to: ['b'],
      set: { up: false },
      turns: { onMs: 2000, offMs: 1000 },
      expiresInMs: 30_000,
    },
  ])
})

/** Injects a fault, then drops some of its link changes from the WAN. */
async function injectAndLose(
  world: FakeWorld,
  options: Record<string, unknown>,
  keep: (change: LinkChange) => boolean,
) {
  const { entry } = await injectFault(world, 'd', specOf(options))
  const remaining = world.links.filter(keep)
  world.links.splice(0, world.links.length, ...remaining)
  return entry
}

void test('a two-way cut fails verification if one direction still delivers', async (context) => {
  skipPauses(context)
  const world = createFakeWorld()
  const entry = await injectAndLose(world, { kind: 'partition', target: 'a|b' }, ({ from }) => from[0] === a)
  await assert.rejects(proveFault(world, entry), unproven(/Not observed within 5 s: b -> a drop$/))
})

void test('a one-way cut reports the direction that still delivers', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', specOf({ kind: 'partition', target: 'a -> b,c', class: 'kafka' }))
  assert.match(await proveFault(world, entry), /dropped on a -> b, a -> c, \d+ delivered on b -> a, c -> a$/)
})

void test('healing a cut reports the links that another fault still cuts', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', specOf({ kind: 'partition', target: 'a -> b' }))
  await injectFault(world, 'd', { ...specOf({ kind: 'partition', target: 'a -> b' }), id: 'other' })
  assert.match(await healFault(world, entry), /1 links are still cut by other changes/)
})

void test('a power loss fails verification if links still deliver', async (context) => {
  skipPauses(context)
  const world = createFakeWorld()
  const entry = await injectAndLose(world, { kind: 'power-loss', target: 'region a' }, ({ from }) => from[0] === a)
  await assert.rejects(proveFault(world, entry), unproven(/Not observed within 5 s: b -> a drop, c -> a drop$/))
})

void test('a power loss of the last running region is verified from container states only', async () => {
  const world = createFakeWorld()
  for (const { name, site } of await world.containers()) if (site === b || site === c) world.setState(name, 'paused')
  const { entry } = await injectFault(world, 'd', specOf({ kind: 'power-loss', target: 'region a' }))
  assert.match(await proveFault(world, entry), /no container of region a runs, and no other region is running/)
})

void test('a power loss is not healed until packets pass, even if the containers are running', async (context) => {
  skipPauses(context)
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', specOf({ kind: 'power-loss', target: 'region a' }))
  const silent = {
    ...world,
    ...overrideGateway(world, {
      wan: ((call) =>
        call.path === '/counters'
          ? Promise.resolve({ atNs: '0', links: [] })
          : world.gateway.wan(call)) as typeof world.gateway.wan,
    }),
  }
  await assert.rejects(healFault(silent, entry, 0), /could not heal/)
  assert.equal(world.stateOf('app.a'), 'running')
  assert.equal(world.ledger.length, 1)
  assert.match(await healFault(world, entry), /^all containers of region a run, packets pass again on a -> b, /)
})

void test('link degradation fails verification if a later change overrides the same field', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', specOf({ kind: 'link-degrade', target: 'a -> b', delay: '300ms' }))
  await injectFault(world, 'd', { ...specOf({ kind: 'link-degrade', target: 'a -> b', delay: '90ms' }), id: 'other' })
  await assert.rejects(proveFault(world, entry), unproven(/delayMs on a -> b is 90 instead of 300/))
})

void test('a delay fails verification if a handshake is too fast', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', specOf({ kind: 'link-degrade', target: 'a -> b', delay: '300ms' }))
  world.onExec = () => '81000\n'
  await assert.rejects(proveFault(world, entry), unproven(/take 340 to 340 ms, but took 81 ms/))
})

for (const [options, expected] of [
  [{ loss: 0.1 }, /^\d+ packets on a -> b were dropped, \d+ were delivered$/],
  [{ reorder: 0.2 }, /^\d+ packets on a -> b were reordered, \d+ were delivered$/],
] as const)
  void test(`${JSON.stringify(options)} is verified only if the WAN counts affected packets`, async () => {
    const world = createFakeWorld()
    const spec = specOf({ kind: 'link-degrade', target: 'a -> b', ...options })
    const { entry } = await injectFault(world, 'd', spec)
    assert.match(await proveFault(world, entry), expected)
    const other = createFakeWorld()
    await assert.rejects(proveFault(other, entry), FaultUnproven)
  })
