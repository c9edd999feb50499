import assert from 'node:assert/strict'
import { test } from 'node:test'
import { noOverrides } from '#schema/steering/commands.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { convergeOverrides } from '#world/steering/traffic.ts'
import { moveTraffic } from './move-traffic.ts'

void test('a shift replaces the previous one, and 0 ends it', async () => {
  const world = createFakeWorld()
  const shift = async (percent: number) =>
    (await moveTraffic(world, { kind: 'shift-traffic', from: a, percent })).summary
  await shift(10)
  assert.equal(await shift(50), '50% of a is shifted away; only reads move, because writes follow the primary')
  await shift(0)
  assert.deepEqual(world.agents.of('glb.eu').traffic.shifts, {})
})

void test('a command builds on the newest overrides, even if their version is ahead of the clock', async () => {
  const world = createFakeWorld()
  world.agents.of('glb.eu').traffic = { version: `${10n ** 20n}`, shifts: {}, drained: [a] }
  await moveTraffic(world, { kind: 'drain', from: b })
  await assert.rejects(moveTraffic(world, { kind: 'drain', from: c }), /would leave no region/)
  for (const host of ['glb.na', 'glb.eu']) assert.deepEqual(world.agents.of(host).traffic.drained, [a, b])
})

void test('an agent that misses a command is named until it converges', async () => {
  const world = createFakeWorld()
  await moveTraffic(world, { kind: 'drain', from: a })
  world.responses.set('glb.ap', [])
  assert.match((await moveTraffic(world, { kind: 'undrain', from: a })).summary, /; glb\.ap did not respond/)
  assert.match((await convergeOverrides(world, noOverrides, 0)).left.join(), /^glb\.ap is not responding/)
  world.responses.clear()
  assert.deepEqual(await convergeOverrides(world, noOverrides, 0), {
    healed: ['traffic overrides removed (a is drained)'],
    left: [],
  })
  assert.deepEqual(world.agents.of('glb.ap').traffic.drained, [])
})

void test('a command fails if no agent accepts it', async () => {
  const world = createFakeWorld()
  for (const host of ['glb.na', 'glb.eu', 'glb.ap']) world.setState(host, 'exited')
  await assert.rejects(moveTraffic(world, { kind: 'drain', from: a }), /cannot move traffic: glb\.na, glb\.eu, glb\.ap/)
})
