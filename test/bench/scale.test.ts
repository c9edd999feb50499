import assert from 'node:assert/strict'
import { test } from 'node:test'
import '#cli/stacks.ts'
import { scaleTopology } from './worlds.ts'
import { formatScaleRow, usageBetween } from './scale.ts'

function rowWith(idleTicks: number): string {
  const first = { cpuTimes: { all: 1000, idle: 900 } }
  const hosts = { hub: { cpuTimes: { all: 1100, idle: 990 } }, lab: { cpuTimes: { all: 1100, idle: 900 + idleTicks } } }
  const idle = usageBetween(
    { seconds: 10, packets: 100, hosts: { hub: first, lab: first } },
    { seconds: 12, packets: 700, hosts },
    { cores: 1.5, memoryMb: 2000 },
  )
  return formatScaleRow({ regions: 3, containers: 30, startUpSeconds: 50, idle }).trim().replaceAll(/ +/g, ' ')
}

void test('a row omits its rates if any host is saturated', () => {
  assert.equal(rowWith(20), '3 30 50 2000 1.50 - 300 -')
  assert.equal(rowWith(5), '3 30 50 2000 - - - - saturated: 95% CPU on lab')
})

void test('every size has a valid topology that accepts settings', async () => {
  for (let count = 1; count <= 7; count += 1) {
    const topology = await scaleTopology(count, ['topology.hosts=auto'])
    assert.deepEqual([topology.regions.length, topology.hosts], [count, 'auto'])
  }
})
