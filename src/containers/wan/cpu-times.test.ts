import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseCpuTimes } from './cpu-times.ts'

test('iowait counts as idle, steal counts as busy, and guest time is not counted twice', () => {
  const stat = 'cpu  100 10 20 300 40 5 6 7 90 9\ncpu0 1 2 3 4 5 6 7 8 9 10\n'
  assert.deepEqual(parseCpuTimes(stat), { all: 488, idle: 340 })
})
