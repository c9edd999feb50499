// Every region accepts writes, so a partition causes conflicts.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { acquireMultiWriterWorld, drillFault } from '#test/rigs/multi-writer-drill.ts'
import { releaseSharedWorld } from '#test/rigs/take-world.ts'

before(acquireMultiWriterWorld)
after(releaseSharedWorld)

const partition = (workload: string) =>
  drillFault(workload, { kind: 'partition', clients: 'stay' }, { failed: 0, from: ['na', 'eu', 'ap'] })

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
