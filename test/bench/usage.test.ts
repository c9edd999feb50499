import assert from 'node:assert/strict'
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { splitFootprint } from './footprint.ts'
import { footprintBetween, hostUsage, type ResourceUsage } from './usage.ts'

function gate(id: string, atMs: number, cpuMs: number): ResourceUsage {
  return { id, component: 'gate', atMs, cpuMs, anonymousBytes: atMs * 1000 }
}

void test('each container is averaged over its own interval, then summed by component', () => {
  const before = [gate('gate.a', 0, 500), gate('gate.b', 1000, 0)]
  const after = [gate('gate.b', 5000, 1000), gate('gate.a', 2000, 1500)]
  assert.deepEqual(footprintBetween(before, after), { gate: { cores: 0.75, memoryMb: 7 } })
})

void test('a container that starts, stops or restarts invalidates the measurement', () => {
  const reading = [gate('gate.a', 0, 500)]
  assert.throws(() => footprintBetween([], reading), /gate\.a\) started or stopped/)
  assert.throws(() => footprintBetween(reading, []), /gate\.a\) started or stopped/)
  assert.throws(() => footprintBetween(reading, [gate('gate.a', 1000, 20)]), /gate\.a\) started or stopped/)
})

void test('host processes are counted with their children, and those of other worlds are ignored', () => {
  using procfs = mkdtempDisposableSync(join(tmpdir(), 'firedrill-procfs-'))
  const commands = [
    'firedrill watchdog mine',
    'firedrill watchdog other',
    'node /x/cli/main.ts dashboard-server --world mine',
    '/usr/bin/containerd-shim-runc-v2 -id 1',
    'less dockerd mine',
  ]
  for (const [index, command] of commands.entries()) {
    const folder = join(procfs.path, String(9_000_000 + index))
    mkdirSync(folder)
    writeFileSync(join(folder, 'cmdline'), command.startsWith('firedrill') ? command : command.replaceAll(' ', '\0'))
    writeFileSync(join(folder, 'stat'), '7 (a) b) S 9 9 9 9 9 9 9 9 9 9 1 20 300 4000 9 9')
    writeFileSync(join(folder, 'status'), 'VmRSS:\t 9 kB\nRssAnon:\t 2 kB\n')
  }
  assert.deepEqual(
    hostUsage('mine', procfs.path).map(({ component, cpuMs, anonymousBytes }) => [component, cpuMs, anonymousBytes]),
    ['watchdog', 'dashboard', 'dockerd'].map((component) => [component, 43_210, 2048]),
  )
  assert.deepEqual(hostUsage('mine', join(procfs.path, 'absent')), [])
})

void test("the testbed's overhead is separate from the stack and from Docker", () => {
  const ids = ['db1.us-east-1', 'pod-db1.us-east-1', 'pod-client.us-east-1', 'client.us-east-1', 'wan']
  const readings = (atMs: number): readonly ResourceUsage[] =>
    ids.map((id, index) => ({
      id,
      component: id.replace(/\..*/, ''),
      atMs,
      cpuMs: atMs * 2 ** index,
      anonymousBytes: index * 1e6,
    }))
  const host = { harness: { cores: 32, memoryMb: 0 }, dockerd: { cores: 64, memoryMb: 0 } }
  const { stack, testbed, totals, largestPodMb } = splitFootprint(plainTopology, readings(0), readings(1000), host)
  assert.deepEqual(
    [Object.keys(stack), Object.keys(testbed), largestPodMb],
    [['db1'], ['pods', 'clients', 'wan', 'harness'], 2],
  )
  assert.deepEqual(
    Object.entries(totals).map(([name, { cores }]) => `${name} ${cores}`),
    ['stack 1', 'testbed 62', 'dockerd 64', 'total 127'],
  )
})
