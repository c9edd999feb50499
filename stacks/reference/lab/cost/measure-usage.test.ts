// Usage measurement in a fake world: the totals are correct, and the load is always stopped.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RunningWorld } from '#world/running-world.ts'
import { loadPlan } from '#protocol/operation.ts'
import type { ComparedName } from '../patterns/compared.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { loadRegionLossRunbook } from '../compare-patterns.ts'
import { measureUsage } from './measure-usage.ts'

const spans = { warmUpMs: 0, countedMs: 0 }
const going = new AbortController().signal

/** Readings are one second apart, and each container uses `usedMs` of CPU time between them. */
async function worldOf(pattern: ComparedName, usedMs = 100) {
  const { runbook } = await loadRegionLossRunbook(pattern, 50)
  const fake = createFakeWorld()
  fake.onExec = () => '2\t/var/lib/firedrill\n'
  const loads: string[] = []
  const readings = new Map<string, number>()
  const world: RunningWorld = {
    ...fake,
    topology: runbook.topology,
    gateway: {
      ...fake.gateway,
      control: async (host, { path, method, body, port, reply }) => {
        if (path === '/backups/store')
          return reply.parse({
            certificate: '',
            newest: '',
            versions: 1,
            bytes: 77,
            behindMs: {},
            caughtUpWith: [],
            isFull: false,
            gatewayMs: 0,
          })
        if (method === 'POST') assert.ok(loadPlan.parse(body).durationMs < 120_000, 'the load must stop automatically')
        loads.push(`${method} ${host}:${port ?? ''}`)
        return reply.parse({ running: false, planned: 0, inFlight: 0, done: 0 })
      },
    },
    statistics: async (target) => {
      const name = `${target.service}.${target.site}`
      const count = (readings.get(name) ?? 0) + 1
      readings.set(name, count)
      return {
        ...(await fake.statistics(target)),
        wallMs: count * 1000,
        cpuMs: count * usedMs,
        anonymousBytes: 5,
      }
    },
  }
  const loadRequests = (method: string): readonly string[] =>
    loads.filter((each) => each.startsWith(method)).map((each) => each.slice(method.length))
  return { fake, world, runbook, loadRequests }
}

void test('usage is summed over running containers, and dormant disks are listed but not counted', async () => {
  const { fake, world, runbook } = await worldOf('cold-standby')
  fake.setState('kafka.b', 'exited')
  const [home, standby] = await measureUsage(world, runbook, going, spans)
  // The fake WAN carries 100 kB in each of 6 classes of a link in a millisecond.
  const link = 6 * 100_000 * 3_600_000
  assert.deepEqual(standby, {
    region: 'b',
    isHome: false,
    processorSecondsPerHour: 7 * 360,
    memoryBytes: 7 * 5,
    toRegionsBytesPerHour: 2 * link,
    toClientsBytesPerHour: 3 * link,
    diskBytes: 2 * 2048,
    objectBytes: 77,
    unaskedDisks: ['kafka'],
  })
  assert.deepEqual([home?.isHome, home?.diskBytes, home?.unaskedDisks], [true, 3 * 2048, []])
})

void test('each data set of active-active is loaded by its own area', async () => {
  const { world, runbook, loadRequests } = await worldOf('active-active')
  await measureUsage(world, runbook, going, spans)
  assert.equal(new Set(loadRequests('POST').map((each) => each.split(':')[0])).size, 3)
  assert.equal(new Set(loadRequests('POST').map((each) => each.split(':')[1])).size, 3)
  assert.equal(loadRequests('POST').length, 3)
  assert.deepEqual(loadRequests('DELETE'), loadRequests('POST'))
})

void test('a counter reset or Ctrl-C fails the measurement and stops the load', async () => {
  const { world, runbook, loadRequests } = await worldOf('active-passive', -1)
  await assert.rejects(measureUsage(world, runbook, going, spans), /the counters of \w+\.\w+ changed by -/)
  await assert.rejects(measureUsage(world, runbook, AbortSignal.abort(), spans), { name: 'Interrupted' })
  assert.equal(loadRequests('DELETE').length, 6)
})

void test('an unreadable disk size is an error, not zero', async () => {
  const { fake, world, runbook } = await worldOf('active-passive')
  fake.onExec = () => ''
  await assert.rejects(measureUsage(world, runbook, going, spans), /could not measure the disk of/)
})

void test('a multi-writer world is loaded from every area, and has no object storage', async () => {
  const { world, runbook, loadRequests } = await worldOf('multi-writer')
  const regions = await measureUsage(world, runbook, going, spans)
  assert.deepEqual(
    regions.map(({ objectBytes }) => objectBytes),
    [0, 0, 0],
  )
  assert.equal(regions[0]?.diskBytes, 3 * 2048)
  assert.deepEqual(
    loadRequests('POST'),
    runbook.load.from.map((area) => ` client.${area}:9000`),
  )
})
