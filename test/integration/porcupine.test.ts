import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { checkLinearizability } from '#run/final-state/linearizability.ts'
import type { ClientOperation } from '#judge/measure/history/operations.ts'
import { na } from '#test/fixtures/layouts.ts'
import { loadHostConfig } from '#util/config.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { createJob } from '#world/docker/toolbox.ts'

const { docker } = await requireEngine(loadHostConfig())
const porcupine = createJob(docker, 'test-porcupine', 'firedrill-porcupine', AbortSignal.any([]))
const folder = await mkdtemp(join(tmpdir(), 'firedrill-porcupine-'))
after(() => rm(folder, { recursive: true }))

/** A put of a number, or a get that returns a list. */
type Step = readonly [value: number | number[], sentMs: number, doneMs: number, outcome?: 'failed' | 'unknown']

function inputOf(histories: Record<string, readonly Step[]>, finals: readonly Record<string, number[]>[] = []) {
  const operations = Object.entries(histories).flatMap(([key, steps]) =>
    steps.map(([value, sentMs, doneMs, outcome]): ClientOperation => {
      const kind = Array.isArray(value) ? 'read' : 'write'
      const rest = { area: na, id: null, node: null, epoch: null, intendedMs: sentMs }
      return { ...rest, kind, key, value, sentMs, doneMs, outcome: outcome ?? 'ok' }
    }),
  )
  const replicas = new Map(finals.map((values, index) => [`db${index}`, new Map(Object.entries(values))]))
  return { operations, replicas, missing: null }
}

const first: Step = [1, 0, 1]
const concurrentPuts = Array.from({ length: 40 }, (_, value): Step => [value, 0, 1])
const hard: readonly Step[] = [...concurrentPuts, [[99], 2, 3]]

void test('valid histories are linearizable', async () => {
  const input = inputOf(
    {
      concurrent: [first, [2, 2, 9], [[1], 3, 4], [[2], 5, 6]],
      appliedLate: [first, [2, 2, 3, 'unknown'], [[1], 4, 5], [[2], 6, 7]],
      onlyInFinalRead: [first, [2, 2, 3, 'unknown']],
      notApplied: [first, [2, 2, 3, 'unknown'], [3, 2, 3, 'failed'], [[], 4, 5, 'failed'], [[1], 6, 7]],
      laggingReplica: [first],
    },
    [
      { onlyInFinalRead: [2], laggingReplica: [] },
      { onlyInFinalRead: [2], laggingReplica: [1] },
    ],
  )
  const expected = { isLinearizable: true, reason: '5 keys checked', visualization: 'linearizability.html' }
  assert.deepEqual(await checkLinearizability(porcupine, input, join(folder, 'linearizability.html')), expected)
  const incomplete = await checkLinearizability(
    porcupine,
    { ...input, missing: 'not collected' },
    join(folder, 'linearizability.html'),
  )
  assert.deepEqual(incomplete, { isLinearizable: null, reason: 'not collected', visualization: null })
})

void test('planted violations are found and visualized, even after a key that is too hard', async () => {
  const input = inputOf(
    {
      hard,
      validKey: [first],
      staleRead: [first, [2, 2, 3], [[1], 4, 5]],
      siblings: [first, [2, 0, 1], [[1, 2], 2, 3]],
      failedPut: [first, [2, 2, 3, 'failed'], [[2], 4, 5]],
      lostPut: [first],
    },
    [{ lostPut: [] }],
  )
  const { isLinearizable, reason, visualization } = await checkLinearizability(
    porcupine,
    input,
    join(folder, 'linearizability.html'),
  )
  assert.deepEqual([isLinearizable, reason], [false, 'violations in at least 4 of 6 keys, first staleRead'])
  const page = await readFile(join(folder, String(visualization)), 'utf8')
  assert.match(page, /staleRead/)
  assert.doesNotMatch(page, /validKey|lostPut/)
})

void test('a check that times out or fails is unknown', async () => {
  const slow = await checkLinearizability(porcupine, inputOf({ hard }), join(folder, 'linearizability.html'), 300)
  assert.equal(slow.isLinearizable, null)
  assert.match(slow.reason, /timed out after 300 ms/)
  const broken = await checkLinearizability(
    (_, limits) => porcupine('text', limits),
    inputOf({ hard }),
    join(folder, 'linearizability.html'),
  )
  assert.equal(broken.isLinearizable, null)
  assert.match(broken.reason, /exited with code 1 .*cannot unmarshal/)
})
