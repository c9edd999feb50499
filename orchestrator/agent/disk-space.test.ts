import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { DiskSpaceMonitor } from './disk-space.ts'

const mebibyte = 2 ** 20

void test('a disk is reported as full while it has no space for a WAL segment', async (context: TestContext) => {
  context.mock.timers.enable({ apis: ['setTimeout'] })
  const free = [100 * mebibyte, 3 * mebibyte, mebibyte, null, 0, 100 * mebibyte]
  const changes: boolean[] = []
  const monitor = new DiskSpaceMonitor(
    '/data',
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
