// Home becomes primary again, though an order may be refused for a reason that passes.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#protocol/sites.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { healthyView } from '#test/fixtures/fake-view.ts'
import { bringHome, demandRoom } from './ready-world.ts'
import { loadRunbook } from '#runbook/validate.ts'
import { a, b } from '#test/fixtures/layouts.ts'

void test('home is brought back by an order that is given again if it was refused, and by none where it is primary', async () => {
  let primary: Region = b
  let orders = 0
  const notes: string[] = []
  const rig = {
    view: () => Promise.resolve(healthyView(primary)),
    switchover: (_world: unknown, to: Region): Promise<void> => {
      orders += 1
      if (orders < 2) return Promise.reject(new Error('the outcome of the compare-and-swap is unknown'))
      primary = to
      return Promise.resolve()
    },
  }
  const bring = (): Promise<void> =>
    bringHome(createFakeWorld(), (text) => notes.push(text), new AbortController().signal, rig)
  await bring()
  assert.equal(primary, 'a')
  assert.equal(orders, 2)
  assert.deepEqual(notes, ['the outcome of the compare-and-swap is unknown'])
  await bring()
  assert.equal(orders, 2)
})

void test('a drill for which not even a new world has room is refused', async () => {
  const { runbook } = await loadRunbook('region-loss', { set: [], canApprove: true })
  const lacking = ['the disk has 900 MB free, and 1100 MB are needed']
  await demandRoom(createFakeWorld(), runbook, { roomLackedBy: () => Promise.resolve([]) })
  await assert.rejects(
    demandRoom(createFakeWorld(), runbook, { roomLackedBy: () => Promise.resolve(lacking) }),
    /900 MB free, and 1100 MB are needed, also in a new world; free some room/,
  )
})

void test("the next drill waits until etcd's leader has left the primary's region", async () => {
  const healthy = healthyView(a)
  const controllers = Object.fromEntries(
    Object.entries(healthy.controllers).map(([region, status]) => [
      region,
      status && { ...status, etcd: { reachable: true, leader: a } },
    ]),
  )
  let polls = 0
  const rig = {
    view: () => Promise.resolve(++polls <= 2 ? { ...healthy, controllers } : healthy),
    switchover: () => Promise.resolve(),
  }
  await bringHome(createFakeWorld(), () => {}, new AbortController().signal, rig)
  assert.equal(polls, 3)
})
