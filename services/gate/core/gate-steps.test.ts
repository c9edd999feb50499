// Postgres must accept writes again after a drain, however the drain ends.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runProcedure, type CommandHandlers } from '#services/shared/procedure.ts'
import { ConditionVariable } from '#util/condition-variable.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import type { GateCommands, Steps } from './gate-commands.ts'
import { GateSteps } from './gate-steps.ts'

function setUp(settle: () => string) {
  const waiting = new ConditionVariable()
  const calls: string[] = []
  const nothing = (): void => undefined
  const commands: Partial<CommandHandlers<GateCommands<string>>> = {
    pollPostgres: () => null,
    settle: () => {
      calls.push('settle')
      return settle()
    },
    reopen: () => void calls.push('reopen'),
    serve: () => {
      calls.push('serve')
      return { kind: 'committed', status: 201, reply: { id: 'an-order', region: a, epoch: 1 } }
    },
    until: (condition, withinMs) => waiting.until(condition, withinMs),
    pause: () => new Promise(nothing),
  }
  const run = async <Result>(steps: Steps<string, Result>): Promise<Result> =>
    await runProcedure(steps, commands as CommandHandlers<GateCommands<string>>)
  const gate = new GateSteps<string>({
    region: a,
    dataSet: 'orders',
    commit: 'quorum',
    run: 'a-run',
    nowNs: () => 0n,
    nowMs: () => 0,
    isStopped: () => false,
    isServing: () => true,
    start: (steps) => void run(steps),
    wake: () => waiting.wake(),
    relay: nothing,
    turnAway: nothing,
    note: nothing,
    warn: nothing,
    decided: nothing,
  })
  const drain = async (): Promise<string | null> =>
    await run(gate.drain({ dataSet: 'orders', epoch: 1, forwardTo: b, holdMs: 60_000 }))
  return { calls, drain, gate, run }
}

test('a drain blocks writes, and cancelling it unblocks Postgres', async () => {
  const { calls, drain, gate, run } = setUp(() => '0/1')
  assert.equal(await drain(), '0/1')
  assert.deepEqual([calls, gate.mayWrite], [['settle'], false])
  gate.undrain(1)
  await new Promise(setImmediate)
  assert.deepEqual([calls, gate.mayWrite], [['settle', 'reopen'], true])
  assert.equal((await run(gate.write('a-write', 0))).status, 201)
})

test('Postgres is unblocked when a later epoch ends the drain', async () => {
  const { calls, drain, gate } = setUp(() => '0/1')
  await drain()
  assert.ok(gate.takeWriteRegion({ dataSet: 'orders', epoch: 1, region: a }))
  await new Promise(setImmediate)
  assert.deepEqual([calls, gate.mayWrite], [['settle', 'reopen'], true])
})

test('Postgres is unblocked when the drain times out', async () => {
  const { calls, drain } = setUp(() => {
    throw new Error('the drain timed out')
  })
  await assert.rejects(drain, /the drain timed out/)
  await new Promise(setImmediate)
  assert.deepEqual(calls, ['settle', 'reopen'])
})

test('a drain that arrives after its cancellation is refused', async () => {
  const { drain, gate } = setUp(() => '0/1')
  gate.undrain(1)
  assert.equal(await drain(), null)
})

test('the late cancellation of an earlier drain does not end the current one', async () => {
  const { drain, gate } = setUp(() => '0/1')
  await drain()
  gate.undrain(0)
  assert.equal(gate.mayWrite, false)
})
