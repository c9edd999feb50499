// Every region accepts writes: a partition causes conflicts, and the loss of a region affects only its own clients.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { type Journal, journal as journalShape } from '#protocol/journal.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { acquireSharedWorld, releaseSharedWorld, sharedWorldName as world } from '#test/rigs/take-world.ts'

// The other worlds of the default suite cover the load balancer.
before(() => acquireSharedWorld('--topology', 'multi-writer', '--set', 'topology.steering={ mode: dns, ttl: 2s }'))
after(releaseSharedWorld)

async function drill(workload: string, fault: object, expect: object): Promise<Journal> {
  const settings = {
    load: { workload, rate: '45/s', reads: 0.3, sample: 100, ...(workload !== 'set' && { keys: 4 }) },
    'steady-state-hypothesis': { p99: '<= 2500ms' },
    objectives: { rpo: '0s' },
    method: [
      { fault: { id: 'fault', target: 'region a', ...fault } },
      { hold: '4s', expect },
      { heal: 'fault' },
      { 'wait-for': { event: 'steady' } },
    ],
  }
  const options = Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${JSON.stringify(value)}`])
  const { stdout, stderr } = await firedrill(
    'run',
    'region-loss',
    '--world',
    world,
    '--json',
    '--no-dashboard',
    ...options,
  )
  assert.notEqual(stdout, '', stderr)
  const journal = journalShape.parse(JSON.parse(stdout))
  assertPassed(journal)
  return journal
}

const partition = (workload: string): Promise<Journal> =>
  drill(workload, { kind: 'partition', clients: 'stay' }, { failed: 0, from: ['na', 'eu', 'ap'] })

test('during a partition, last-writer-wins stays available, loses updates and logs the conflicts', async () => {
  const { consistency, tables } = await partition('register')
  assert.ok(consistency!.lostUpdates.count > 0)
  assert.ok(tables!.find(({ title }) => title === 'Conflicts')!.rows.length > 0)
})

test('during a partition, counters stay available and lose nothing', async () => {
  const { consistency } = await partition('counter')
  assert.deepEqual(consistency!.lostUpdates, { count: 0, reason: null })
  assert.ok(consistency!.counts['stale-reads']!.count > 0)
})

test('the loss of a region fails no request in the other areas and loses no write', async () => {
  const { rpo, steering } = await drill('set', { kind: 'power-loss' }, { failed: 0, from: ['eu', 'ap'] })
  assert.equal(rpo['postgres']?.lostCount, 0)
  assert.ok(steering?.changes[0]?.detection)
})
