// Plays a game day on a simulated stack.
import assert from 'node:assert/strict'
import { mkdtempDisposable, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { loadGameDay } from './runbook.ts'
import { unavailable } from '#test/fixtures/plain-stack.ts'
import { statusOf } from '#test/fixtures/results.ts'
import { simulate, topology } from '#test/fixtures/simulated-world.ts'
import { liveFolder } from '#world/host/checkout.ts'
import { stackOf } from '#extensions/registry.ts'
import { readLiveDrill } from '#run/live/live-drill.ts'
import { pollFor } from '#util/wait.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type DrillResult, runDrill } from '#run/run-drill.ts'
import { GameDay } from './session.ts'

async function start(
  context: TestContext,
  world: ContainerWorld,
): Promise<{ gameDay: GameDay; drill: Promise<DrillResult> }> {
  const settings = { topology, set: [], durationMs: 60_000 }
  const gameDay = new GameDay({ ...settings, onOpen: () => {}, replayCommand: () => [] })
  const folder = await mkdtempDisposable(join(tmpdir(), 'drills-'))
  context.after(() => Promise.all([folder.remove(), rm(liveFolder(world.name), { recursive: true, force: true })]))
  const drill = runDrill({
    world,
    loaded: await loadGameDay(settings),
    drillsFolder: folder.path,
    seed: 1,
    command: ['firedrill', 'gameday'],
    progress: { step: (_title, work) => work(() => {}) },
    approve: null,
    signal: new AbortController().signal,
    stepProvider: gameDay,
  })
  return { gameDay, drill }
}

test('a heal that arrives during the injection ends the fault once it is verified', async (context) => {
  const { world, fake } = simulate(topology, ['db1'])
  const target = `db2.${topology.regions[1]}`
  const killBegan = Promise.withResolvers<void>()
  const killAllowed = Promise.withResolvers<void>()
  world.kill = async (targets) => {
    killBegan.resolve()
    await killAllowed.promise
    return fake.kill(targets)
  }

  const { gameDay, drill } = await start(context, world)
  const fault = gameDay.submit({ id: 'fault', step: { fault: { id: 'kill', kind: 'container-kill', target } } })
  await killBegan.promise
  const admission = await gameDay.submit({ id: 'heal', step: { heal: 'kill' }, wait: false })
  killAllowed.resolve()
  const replies = await Promise.all([fault, gameDay.submit({ id: 'heal', step: { heal: 'kill' } })])
  gameDay.finish()
  const { journal } = await drill

  assert.equal(admission.outcome, 'accepted', admission.message)
  assert.deepEqual(
    replies.map(({ outcome }) => outcome),
    ['done', 'done'],
  )
  assert.partialDeepStrictEqual(journal.steps, [{ kind: 'fault' }, { kind: 'heal' }])
  assert.equal(statusOf(journal, 'faults-active'), 'pass')
})

test('a failback that waits for the standbys publishes the reason', async (context) => {
  const stack = Object.assign(stackOf(topology), { operate: unavailable })
  context.after(() => Reflect.deleteProperty(stack, 'operate'))
  const { world } = simulate(topology, ['db1'])
  const { gameDay, drill } = await start(context, world)
  await gameDay.submit({ id: 'note', step: { note: 'The game day is open' } })
  const problems = context.mock.method(stack, 'problems', async () => ['db2 lags'])
  const failback = gameDay.submit({ id: 'failback', step: { action: 'failback' } })
  const note = await pollFor(async () => (await readLiveDrill(world.name))?.steps[1]?.note ?? null, 10_000)
  gameDay.finish()
  problems.mock.restore()
  await Promise.all([failback, drill])

  assert.equal(note, 'Waiting for the standbys to catch up: db2 lags')
  assert.equal((await readLiveDrill(world.name))?.steps.length, 1)
})
