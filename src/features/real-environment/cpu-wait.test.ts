// The recorder of run-queue delay, with a fake schedstat file.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { CpuWaitRecorder } from './cpu-wait.ts'

void test('reports the growth of the second field, and each interval once', (context) => {
  mockTimers(context.mock, { apis: ['setInterval'] })
  const totalsMs = [5000, 5030, 5230, 5237]
  const recorder = new CpuWaitRecorder(() => `11 ${totalsMs.shift()}000000 33\n`)
  assert.deepEqual(recorder.since(0n), [])
  context.mock.timers.tick(1000)
  const first = recorder.since(0n)
  const second = recorder.since(BigInt(first.at(-1)?.toNs ?? 0))
  assert.deepEqual(
    [...first, ...second].map(({ waitMs }) => waitMs),
    [30, 200, 7],
  )
})

void test('stops a minute after the last request, and does not report the pause', (context) => {
  mockTimers(context.mock, { apis: ['setInterval'] })
  const read = context.mock.fn(() => '1 1 1\n')
  const recorder = new CpuWaitRecorder(read)
  recorder.since(0n)
  for (let second = 0; second < 90; second += 1) context.mock.timers.tick(1000)
  assert.equal(read.mock.callCount(), 61)
  read.mock.mockImplementation(() => '1 9000000000 1\n')
  assert.equal(recorder.since(0n).at(-1)?.waitMs, 0)
})

void test('reports nothing on a kernel without schedstat', () => {
  for (const read of [() => '0 0 0\n', () => '', () => assert.fail('ENOENT')]) {
    const recorder = new CpuWaitRecorder(read)
    assert.deepEqual([recorder.since(0n), recorder.since(0n)], [[], []])
  }
})
