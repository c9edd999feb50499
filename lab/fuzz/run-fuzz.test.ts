// A session without a world: what is kept, when the world is recreated, and how the session ends.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import type { Journal } from '#protocol/journal.ts'
import { topology } from '#protocol/topology.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#measure/measure.ts'
import { DrillRefused } from '#drill/before.ts'
import { loadRunbook } from '#runbook/validate.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { drawRun, usualRate } from './draw.ts'
import { runFuzz, type FuzzOptions, type FuzzResult, type Rig } from './run-fuzz.ts'

function goodJournal(): Journal {
  const record = goodRecord()
  return measure({ ...record, runbook: { ...record.runbook, objectives: { rpo: 0 } } })
}

/** The same drill later in the same world. */
function laterJournal(): Journal {
  const journal = goodJournal()
  return { ...journal, epochs: journal.epochs.map((each) => ({ ...each, epoch: each.epoch + 2 })) }
}

function badJournal(): Journal {
  const record = goodRecord()
  return measure({ ...record, faults: [], runbook: { ...record.runbook, objectives: { rpo: 0 } } })
}

/** As on a busy machine. */
function lateJournal(): Journal {
  const late = { name: 'load as planned', status: 'unknown', reason: 'na: 1 late by the client of 77' } as const
  return { ...laterJournal(), checks: [late] }
}

describe('a session', () => {
  let root: string
  let lines: string[]
  let made: string[]
  /** What the next run has no room for. */
  let full: string[]
  let interruption: AbortController

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'firedrill-fuzz-'))
    lines = []
    made = []
    full = []
    interruption = new AbortController()
  })
  afterEach(async () => rm(root, { recursive: true }))

  /** Each drill leaves a folder and the next of these journals; null: it is refused. */
  async function session(journals: readonly (Journal | null)[], more: Partial<FuzzOptions> = {}): Promise<FuzzResult> {
    const world = createFakeWorld()
    let next = 0
    const rig: Rig = {
      ready: (world) => Promise.resolve(world),
      roomLackedBy: () => Promise.resolve(full.splice(0)),
      bringHome: () => Promise.resolve(),
      drill: async ({ drillsFolder, loaded }) => {
        const journal = journals[next] ?? null
        next += 1
        if (next === journals.length && more.signal !== undefined) interruption.abort()
        if (journal === null) throw new DrillRefused('the world is not healthy')
        const folder = join(drillsFolder, loaded.name)
        await mkdir(folder, { recursive: true })
        await writeFile(join(folder, 'journal.json'), '{}')
        return { journal, folder }
      },
    }
    const options: FuzzOptions = {
      world,
      seed: 5,
      runs: journals.map((_, index) => index + 1),
      commit: 'quorum',
      recordFolder: join(root, 'record'),
      drillsFolder: join(root, 'drills'),
      keepAll: false,
      remake: (why) => {
        made.push(why)
        return Promise.resolve(createFakeWorld())
      },
      progress: { step: (_title, work) => work(() => {}) },
      print: (line) => lines.push(line),
      rate: usualRate,
      signal: interruption.signal,
      ...more,
    }
    return runFuzz(options, rig)
  }

  test('of drills that pass leaves nothing', async () => {
    const { verdict, runs } = await session([goodJournal(), laterJournal()])
    assert.equal(verdict, 'pass')
    assert.deepEqual(
      runs.map((each) => each.folder),
      [null, null],
    )
    assert.ok(!existsSync(join(root, 'drills')))
    assert.deepEqual(made, [])
    assert.equal(lines.filter((line) => line.startsWith('run ')).length, 2)
  })

  test('keeps the folder of a failed run with a runbook that replays it, and recreates the world', async () => {
    const { verdict, runs } = await session([badJournal(), goodJournal()])
    assert.equal(verdict, 'fail')
    const kept = runs[0]?.folder ?? ''
    assert.equal(kept, join(root, 'drills', 'fuzz-5-1'))
    assert.equal(await realpath(join(root, 'drills', 'latest')), await realpath(kept))
    const file = join(kept, 'fuzz-5-1.yaml')
    assert.match(
      await readFile(file, 'utf8'),
      /^# Drawn by \.\/firedrill fuzz --seed 5 --only 1\n# Replay: .* --seed 6\n/,
    )
    const { runbook } = await loadRunbook(file, { set: [], canApprove: false })
    assert.deepEqual(runbook, drawRun({ seed: 5, run: 1, topology: topology.parse({}) }).runbook)
    assert.deepEqual(made, ['run 1 ended as fail'])
    assert.ok(lines.includes(`violation: run 1, ${kept}`))
  })

  test('knows the epochs of its earlier runs: they never fall in one world', async () => {
    const { runs } = await session([laterJournal(), goodJournal()])
    assert.deepEqual(runs[1]?.violations, ['epochs grow: 5 was seen before, and now the world is in epoch 1'])
  })

  test('recreates a world that has no room for the next run, whose epochs begin again', async () => {
    full = ['Redis of region a uses 255 MB of 256 MB']
    const { verdict } = await session([goodJournal()])
    assert.deepEqual(made, ['Redis of region a uses 255 MB of 256 MB'])
    assert.equal(verdict, 'pass')
  })

  test('goes on in the same world after a run that is unknown, and still knows its epochs', async () => {
    const { runs } = await session([lateJournal(), goodJournal()])
    assert.deepEqual(made, [])
    assert.equal(runs[0]?.verdict, 'unknown')
    assert.match(runs[1]?.violations.join() ?? '', /^epochs grow/)
  })

  test('that may not recreate its world after a violation ends there, as failed and with its summary', async () => {
    const remake = (why: string): Promise<never> => Promise.reject(new EnvironmentError(`left as it is: ${why}`))
    const { verdict } = await session([badJournal(), goodJournal()], { remake })
    assert.equal(verdict, 'fail')
    assert.ok(lines.includes('no further run: left as it is: run 1 ended as fail'))
    assert.match(lines.join('\n'), /^1 of 2 runs in .*: 1 with violations/m)
  })

  test('keeps every folder if asked to', async () => {
    const { runs } = await session([goodJournal()], { keepAll: true })
    assert.ok(existsSync(join(runs[0]?.folder ?? '', 'journal.json')))
  })

  test('in which a drill could not begin, or that was interrupted, has not passed', async () => {
    assert.equal((await session([null])).verdict, 'unknown')
    const cut = await session([goodJournal(), laterJournal()], { signal: interruption.signal })
    assert.equal(cut.verdict, 'unknown')
    assert.equal(cut.runs.length, 1, 'a run that was cut short is none')
  })
})
