import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainStack, plainTopology } from '#test/fixtures/plain-stack.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { composeState } from './compose-state.ts'
import { emptyObservations } from './observed.ts'
import { cachingProbe, pollProblems } from './stack-status.ts'

test('the health check is reported, but does not run during a drill', async (context) => {
  context.mock.method(plainStack, 'problems', async () => ['disk full'])
  const warningsDuring = async (busyWith: string | null): Promise<readonly string[]> => {
    const observed = { ...emptyObservations('w', plainTopology), busyWith }
    await pollProblems({ topology: plainTopology } as RunningWorld, observed)
    return composeState(observed, 0).warnings
  }
  assert.deepEqual(await warningsDuring(null), ['disk full'])
  assert.deepEqual(await warningsDuring('run x'), [])
})

test('a slow probe gives its previous result and is not repeated, and a failed one gives null', async () => {
  const probe = cachingProbe()
  assert.equal(await probe('a', async () => 'first'), 'first')
  assert.equal(await probe('a', () => new Promise<string>(() => {})), 'first')
  assert.equal(await probe('a', async () => 'concurrent'), 'first')
  assert.equal(await probe('b', async () => 'first'), 'first')
  assert.equal(await probe('b', () => Promise.reject(new Error('down'))), null)
})
