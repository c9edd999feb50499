import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createCommandCaller, runProcedure, type CommandHandlers } from '#services/shared/procedure.ts'
import { ConditionVariable } from '#util/condition-variable.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import type { WriteResponse, GateCommands } from './gate-commands.ts'
import { acceptWriteRegion, noAuthority } from './authority.ts'
import { type WriteAttempt, WritePath } from './write-path.ts'

const answer = (status: number): WriteResponse => ({
  status,
  body: { error: 'x', outcome: status === 504 ? 'unknown' : 'failed', reason: 'a test' },
})
const done: WriteAttempt = { answer: answer(201), isUntouched: false }
const untouched: WriteAttempt = { answer: answer(503), isUntouched: true }
const unknown: WriteAttempt = { answer: answer(504), isUntouched: false }

function setUp(answers: WriteAttempt[], isReady = true) {
  const world = { epoch: 1, isReady, looks: 0, tries: 0, primary: a, skippedMs: 0 }
  const waiting = new ConditionVariable()
  const io = createCommandCaller<GateCommands<string>>()
  const path = new WritePath<string>({
    nowMs: () => performance.now() + world.skippedMs,
    authority: () =>
      acceptWriteRegion(noAuthority(a), { dataSet: 'orders', epoch: world.epoch, region: world.primary }, 0n, 3000)
        .authority,
    isReady: () => world.isReady,
    isPromoted: () => false,
    *poll() {
      yield* io('pause', 1)
      world.looks += 1
    },
    *writeHere() {
      yield* io('pause', 1)
      world.tries += 1
      return answers.shift() ?? done
    },
    refuse: () => answer(503),
    reopen: () => undefined,
    start: () => undefined,
    wake: () => undefined,
    decided: () => undefined,
  })
  const commands: Partial<CommandHandlers<GateCommands<string>>> = {
    until: (condition, withinMs) => waiting.until(condition, withinMs),
    pause: () => undefined,
  }
  const wake = (): void => {
    path.noteFacts()
    waiting.wake()
  }
  wake()
  return {
    path,
    world,
    wake,
    pass: async (holdMs = 0) =>
      (await runProcedure(path.pass('a-write', holdMs), commands as CommandHandlers<GateCommands<string>>)).status,
  }
}

test('a write that never reached Postgres is retried when Postgres recovers', async () => {
  const { pass, wake, world } = setUp([untouched])
  world.isReady = false
  const status = pass()
  await new Promise(setImmediate)
  assert.deepEqual([world.tries, world.looks], [1, 1])
  world.isReady = true
  wake()
  assert.equal(await status, 201)
})

test('a write that may have been applied is never retried', async () => {
  const { pass, world } = setUp([unknown])
  assert.equal(await pass(), 504)
  assert.equal(world.tries, 1)
})

test('the number of retries is limited', async () => {
  const { pass, world } = setUp(Array.from({ length: 100 }, () => untouched))
  assert.equal(await pass(), 503)
  assert.ok(world.tries < 10, `saw ${world.tries} tries`)
})

test('a region that was not ready recently rejects writes without waiting', async () => {
  const { pass, world } = setUp([untouched], false)
  assert.equal(await pass(), 503)
  assert.equal(world.tries, 1)
})

test('forwarded writes that wait for the promotion share their polls of Postgres', async (t) => {
  t.mock.method(performance, 'now', () => 0)
  const { pass, wake, world } = setUp([], false)
  const statuses = Promise.all(Array.from({ length: 30 }, () => pass(1000)))
  await new Promise(setImmediate)
  world.isReady = true
  wake()
  assert.deepEqual(new Set(await statuses), new Set([201]))
  assert.equal(world.looks, 1)
})

test('a drain is cleared when a later epoch supersedes it', () => {
  const { path, wake, world } = setUp([])
  const drain = path.beginDrain({ dataSet: 'orders', epoch: 2, forwardTo: a, holdMs: 60_000 })
  assert.ok(drain !== null && path.drain === drain)
  world.epoch = 2
  wake()
  assert.ok(!(path.drain === drain))
})

test('a drain to the same region delays a write until Postgres is ready in the next epoch', async () => {
  const { pass, path, wake, world } = setUp([])
  assert.ok(path.beginDrain({ dataSet: 'orders', epoch: 2, forwardTo: a, holdMs: 60_000 }))
  const status = pass()
  await new Promise(setImmediate)
  assert.equal(world.tries, 0)
  world.isReady = false
  world.epoch = 2
  wake()
  await new Promise(setImmediate)
  assert.equal(world.tries, 0, 'the epoch is known, but the region is not ready yet')
  world.isReady = true
  wake()
  assert.equal(await status, 201)
})

test('a former primary forwards writes for as long as clients may cache its address', () => {
  const { path, world } = setUp([])
  world.primary = b
  path.movedAway(300_000)
  world.skippedMs = 200_000
  assert.equal(path.route().kind, 'forward')
  world.skippedMs = 304_000
  assert.equal(path.route().kind, 'elsewhere')
})

test('after an abort, a forwarded write is retried locally until the write lock is released', async () => {
  for (const [refusals, expected] of [
    [2, 201],
    [100, 504],
  ] as const) {
    const { pass, path, wake } = setUp(Array.from({ length: refusals }, () => untouched))
    path.beginDrain({ dataSet: 'orders', epoch: 2, forwardTo: b, holdMs: 60_000 })
    const status = pass()
    await new Promise(setImmediate)
    path.endDrain()
    wake()
    assert.equal(await status, expected)
  }
})
