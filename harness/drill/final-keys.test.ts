import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FinalStateContext } from '#harness/stack.ts'
import { readFinalKeys } from './final-keys.ts'
import type { RunningWorld } from '#world/running-world.ts'

/** Each argument lists a region's successive readings, one letter per key. Null is a failed read. */
async function read(withinMs: number, ...regions: (string | null)[][]): Promise<readonly unknown[]> {
  const control = (host: string) => {
    const keys = regions[Number(host.at(-1))]?.shift()
    return keys == null ? Promise.reject(new Error('unreachable')) : Promise.resolve({ present: keys.split('') })
  }
  const world = { topology: { regions: Object.keys(regions) }, gateway: { control }, sleep: () => Promise.resolve() }
  const progress: FinalStateContext['progress'] = { step: (_title, work) => work(() => {}) }
  const context = { progress, signal: AbortSignal.any([]), operations: [{ kind: 'write', key: 'x', sentNs: '1' }] }
  const { finalReads, checks } = await readFinalKeys(
    world as unknown as RunningWorld,
    { service: 'client' },
    context as unknown as FinalStateContext,
    withinMs,
  )
  return [finalReads.primary && [...finalReads.primary.keys].join(''), ...checks.map(({ status }) => status)]
}

test('a write that is rolled back after the first read is not present', async () => {
  assert.deepEqual(await read(60_000, ['xy', 'x', 'x'], ['xy', 'x', 'x']), ['x', 'pass', 'pass'])
})

test('regions that keep different data fail a check, and only their common keys are present', async () => {
  assert.deepEqual(await read(-1, ['xy', 'xy'], ['xz', 'xz']), ['x', 'pass', 'fail'])
})

test('an unreadable region is not mistaken for an empty one', async () => {
  assert.deepEqual(await read(-1, ['xy', 'xy'], [null, null]), ['xy', 'unknown', 'unknown'])
  assert.deepEqual(await read(-1, ['xy', 'x'], [null, null]), [null, 'unknown'])
})
