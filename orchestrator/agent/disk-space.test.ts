import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { DiskSpaceMonitor } from './disk-space.ts'

const mebibyte = 2 ** 20

void test('a disk is reported as full while it has no space for a WAL segment', async (context: TestContext) => {
  mockTimers(context.mock, { apis: ['setTimeout'] })
  const free = [100 * mebibyte, 3 * mebibyte, mebibyte, null, 0, 100 * mebibyte]
  const changes: boolean[] = []
  const monitor = new DiskSpaceMonitor(
    '/no/such/volume',
    1,
    (isFull) => changes.push(isFull),
    () => free.shift() ?? null,
  )
  monitor.start()
  while (free.length > 0) {
    await new Promise(setImmediate)
    context.mock.timers.tick(200)
  }
  await new Promise(setImmediate)
  monitor.stop()
  assert.deepEqual(changes, [true, false])
  assert.equal(monitor.isFull, false)
})

void test('a disk is reported as stalled while a write has been pending for over five seconds', async (context) => {
  mockTimers(context.mock, { apis: ['setTimeout'] })
  const monitor = new DiskSpaceMonitor('/no/such/volume', 1, () => {})
  monitor.start()
  // The write cannot complete while this runs synchronously.
  const states = Array.from({ length: 70 }, () => {
    context.mock.timers.runAll()
    return monitor.isStalled
  })
  monitor.stop()
  assert.deepEqual([states[0], states[10], states.at(-1)], [false, false, true])
  while (monitor.isStalled) await new Promise(setImmediate)
})
