import assert from 'node:assert/strict'
import { test } from 'node:test'
import { unsupportedFaults, type EngineInfo } from './fault-support.ts'

const kinds = (info: EngineInfo): readonly string[] => unsupportedFaults(info).map(({ kind }) => kind)

void test('all faults are supported with full cgroup support', () => {
  assert.deepEqual(kinds({ CgroupDriver: 'systemd', CpuCfsQuota: true, MemoryLimit: true }), [])
  assert.deepEqual(kinds({}), [], 'unreported features are assumed to work')
})

void test('pause and limit faults are unsupported without cgroups', () => {
  const found = unsupportedFaults({ CgroupDriver: 'none', CpuCfsQuota: false, MemoryLimit: false })
  assert.deepEqual(
    found.map(({ kind }) => kind),
    ['region-freeze', 'container-pause', 'cpu-starvation', 'memory-limit'],
  )
  assert.ok(found.every(({ reason }) => reason.includes('no cgroup support')))
})

void test('a missing cgroup controller disables only its own fault', () => {
  assert.deepEqual(kinds({ CgroupDriver: 'cgroupfs', CpuCfsQuota: false, MemoryLimit: true }), ['cpu-starvation'])
  assert.deepEqual(kinds({ CgroupDriver: 'cgroupfs', CpuCfsQuota: true, MemoryLimit: false }), ['memory-limit'])
})
