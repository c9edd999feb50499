// Every region accepts writes, and DNS steers the clients of a lost region to the others.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { acquireMultiWriterWorld, drillFault } from '#test/rigs/multi-writer-drill.ts'
import { releaseSharedWorld } from '#test/rigs/take-world.ts'

before(acquireMultiWriterWorld)
after(releaseSharedWorld)

test('the loss of a region fails no request in the other areas and loses no write', async () => {
  const { rpo, steering } = await drillFault('set', { kind: 'power-loss' }, { failed: 0, from: ['eu', 'ap'] })
  assert.equal(rpo['postgres']?.lostCount, 0)
  assert.ok(steering?.changes[0]?.detection)
})
