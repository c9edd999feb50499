// What regions use, in a world in memory: the sums, and that the load is ended whatever happens.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadPlan } from '#protocol/operation.ts'
import type { PatternName } from '#protocol/patterns/patterns.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { regionLossIn } from '../compare-patterns.ts'
import { measureUse } from './measure-use.ts'

const spans = { warmUpMs: 0, countedMs: 0 }
const going = new AbortController().signal

/** Between two readings a second passes, in which each container uses `usedMs` of a processor. */
async function worldOf(pattern: PatternName, usedMs = 100) {
  const { runbook } = await regionLossIn(pattern, 50)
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
          })
        if (method === 'POST') assert.ok(loadPlan.parse(body).durationMs < 120_000, 'it ends by itself')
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
        processorMs: count * usedMs,
        anonymousBytes: 5,
      }
    },
  }
  const told = (method: string): readonly string[] =>
    loads.filter((each) => each.startsWith(method)).map((each) => each.slice(method.length))
  return { fake, world, runbook, told }
}

void test('a region uses what its running containers use; a dormant disk is named, not counted', async () => {
  const { fake, world, runbook } = await worldOf('cold-standby')
  fake.setState('kafka.b', 'exited')
  const [home, standby] = await measureUse(world, runbook, going, spans)
  // The fake WAN carries 100 kB in each of 6 classes of a link in a millisecond.
  const link = 6 * 100_000 * 3_600_000
  assert.deepEqual(standby, {
    region: 'b',
    isHome: false,
    processorSecondsPerHour: 8 * 360,
    memoryBytes: 8 * 5,
    toRegionsBytesPerHour: 2 * link,
    toClientsBytesPerHour: 3 * link,
    diskBytes: 2 * 2048,
    objectBytes: 77,
    unaskedDisks: ['kafka'],
  })
  assert.deepEqual([home?.isHome, home?.diskBytes, home?.unaskedDisks], [true, 3 * 2048, []])
})

void test('each data set of active-active is loaded by its own area', async () => {
  const { world, runbook, told } = await worldOf('active-active')
  await measureUse(world, runbook, going, spans)
  assert.equal(new Set(told('POST').map((each) => each.split(':')[0])).size, 3)
  assert.equal(new Set(told('POST').map((each) => each.split(':')[1])).size, 3)
  assert.equal(told('POST').length, 3)
  assert.deepEqual(told('DELETE'), told('POST'))
})

void test('a counter that fell gives no figure, nor does Ctrl-C; the load is ended both times', async () => {
  const { world, runbook, told } = await worldOf('active-passive', -1)
  await assert.rejects(measureUse(world, runbook, going, spans), /expected the counters of \w+\.\w+ to run on/)
  await assert.rejects(measureUse(world, runbook, AbortSignal.abort(), spans), { name: 'Interrupted' })
  assert.equal(told('DELETE').length, 6)
})

void test('a disk that does not tell its size is not taken for empty', async () => {
  const { fake, world, runbook } = await worldOf('active-passive')
  fake.onExec = () => ''
  await assert.rejects(measureUse(world, runbook, going, spans), /expected the size of the disk of/)
})
