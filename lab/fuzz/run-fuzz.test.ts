// Fuzzing sessions with fake drills: which folders are kept, when the world is recreated, and the final verdict.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import type { Journal } from '#protocol/journal.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#harness/measure/measure.ts'
import { DrillRefused } from '#harness/drill/preflight.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { generateSchedule, defaultFuzzRate } from './schedule.ts'
import type { DataSetEvidence } from './invariant.ts'
import { runFuzz, type FuzzOptions, type FuzzResult, type FuzzPorts } from './run-fuzz.ts'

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

/** A journal with a late load client, as on a busy machine. */
function lateJournal(): Journal {
  const late = {
    name: 'load as planned',
    kind: 'validity',
    status: 'unknown',
    reason: 'na: 1 late by the client of 77',
  } as const
  return { ...laterJournal(), checks: [late] }
}

describe('a session', () => {
  let root: string
  let lines: string[]
  let made: string[]
  /** Capacity shortages to report for the next run. */
  let full: string[]
  let evidence: readonly DataSetEvidence[]
  let interruption: AbortController

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'firedrill-fuzz-'))
    lines = []
    made = []
    full = []
    evidence = []
    interruption = new AbortController()
  })
  afterEach(async () => rm(root, { recursive: true }))

  /** Each drill writes a folder and returns the next journal. A null journal makes the drill refuse to start. */
  async function session(journals: readonly (Journal | null)[], more: Partial<FuzzOptions> = {}): Promise<FuzzResult> {
    const world = createFakeWorld()
    let next = 0
    const rig: FuzzPorts = {
      ready: (world) => Promise.resolve(world),
      findCapacityShortfalls: () => Promise.resolve(full.splice(0)),
      readEvidence: () => Promise.resolve(evidence),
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
      stated: {},
      recordFolder: join(root, 'record'),
      drillsFolder: join(root, 'drills'),
      keepAll: false,
      recreate: (why) => {
        made.push(why)
        return Promise.resolve(createFakeWorld())
      },
      progress: { step: (_title, work) => work(() => {}) },
      print: (line) => lines.push(line),
      rate: defaultFuzzRate,
      signal: interruption.signal,
      ...more,
    }
    return runFuzz(options, rig)
  }

  test('keeps no files if all drills pass', async () => {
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
    const savedFolder = runs[0]?.folder ?? ''
    assert.equal(savedFolder, join(root, 'drills', 'fuzz-5-1'))
    assert.equal(await realpath(join(root, 'drills', 'latest')), await realpath(savedFolder))
    const file = join(savedFolder, 'fuzz-5-1.yaml')
    assert.match(
      await readFile(file, 'utf8'),
      /^# Generated by \.\/firedrill fuzz --seed 5 --only 1\n# Replay: .* --seed 6\n/,
    )
    const { runbook } = await loadRunbook(file, { set: [], canApprove: false })
    assert.deepEqual(runbook, generateSchedule({ seed: 5, run: 1, topology: referenceTopology.parse({}) }).runbook)
    assert.deepEqual(made, ['run 1 failed'])
    assert.ok(lines.includes(`violation: run 1, ${savedFolder}`))
  })

  test('fails if a request fails during a planned move', async () => {
    const topology = referenceTopology.parse({})
    const moves = Array.from({ length: 9 }, (_, run) => generateSchedule({ seed: 5, run, topology }).moves)
    const run = moves.findLastIndex((each) => each.length > 0)
    const step = { title: '', kind: '', fromNs: '0', toNs: '0', failed: null }
    const steps = ['method[0]', moves[run]?.[0]?.at ?? ''].map((at) => Object.assign({ at }, step))
    evidence = [{ journal: { ...goodJournal(), steps }, operations: goodRecord().operations }]
    assert.equal((await session([goodJournal()], { runs: [run] })).verdict, 'fail')
    assert.match(lines.join('\n'), /30 requests failed[^]*^a planned move fails no request: 1 checked/m)
  })

  test('reports an epoch lower than one in an earlier run', async () => {
    const { runs } = await session([laterJournal(), goodJournal()])
    assert.deepEqual(runs[1]?.violations, ['the epoch decreased from 5 to 1'])
  })

  test('recreates a world that lacks capacity for the next run', async () => {
    full = ['Redis of region a uses 255 MB of 256 MB']
    const { verdict } = await session([goodJournal()])
    assert.deepEqual(made, ['Redis of region a uses 255 MB of 256 MB'])
    assert.equal(verdict, 'pass')
  })

  test('keeps the world and its epoch history after an inconclusive run', async () => {
    const { runs } = await session([lateJournal(), goodJournal()])
    assert.deepEqual(made, [])
    assert.equal(runs[0]?.verdict, 'unknown')
    assert.match(runs[1]?.violations.join() ?? '', /^the epoch decreased/)
  })

  test('fails and prints its summary if the world cannot be recreated after a violation', async () => {
    const recreate = (why: string): Promise<never> => Promise.reject(new EnvironmentError(`left as it is: ${why}`))
    const { verdict } = await session([badJournal(), goodJournal()], { recreate })
    assert.equal(verdict, 'fail')
    assert.ok(lines.includes('cannot start another run: left as it is: run 1 failed'))
    assert.match(lines.join('\n'), /^1 of 2 runs in .*: 1 with violations/m)
  })

  test('keeps every folder if asked to', async () => {
    const { runs } = await session([goodJournal()], { keepAll: true })
    assert.ok(existsSync(join(runs[0]?.folder ?? '', 'journal.json')))
  })

  test('is inconclusive if it is interrupted or a drill cannot start', async () => {
    assert.equal((await session([null])).verdict, 'unknown')
    const cut = await session([goodJournal(), laterJournal()], { signal: interruption.signal })
    assert.equal(cut.verdict, 'unknown')
    assert.equal(cut.runs.length, 1, 'an interrupted run is discarded')
  })
})
