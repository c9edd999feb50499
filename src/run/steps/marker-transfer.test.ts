import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import { transferMarkers } from './marker-transfer.ts'

async function transfer(rpo: number, flushTransfers: () => Promise<boolean>) {
  const titles: string[] = []
  const evidence: Evidence = {}
  const topology = { ...plainTopology, hasManualFailover: true, backupWithinMs: 15_000 }
  const context = {
    world: createFakeWorld(plainTopology),
    runbook: { topology, objectives: { rpo }, method: [] },
    observations: [{}, { flushTransfers }],
    progress: {
      step: (title: string, work: () => unknown) => (titles.push(title), title.startsWith('Wait') || work()),
    },
  }
  await transferMarkers(context as never, { judge: { evidence } }, new AbortController().signal)
  return [...titles, evidence.haveMarkersArrived]
}

const wait = 'Wait 15.00 s for a backup of the marker keys'

test('a transfer that succeeds replaces the wait', async () => {
  assert.deepEqual(await transfer(15_000, async () => true), ['Transfer the marker keys', true])
})

test('the schedule gets its whole time if the transfer fails', async () => {
  for (const flush of [async () => false, () => Promise.reject(new Error('rsync failed'))])
    assert.deepEqual(await transfer(15_000, flush), ['Transfer the marker keys', wait, undefined])
})

test('no transfer helps a schedule to meet an RPO that is shorter than its interval', async () => {
  assert.deepEqual(await transfer(5000, async () => true), [wait, undefined])
})
