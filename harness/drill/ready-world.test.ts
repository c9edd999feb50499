import assert from 'node:assert/strict'
import { test } from 'node:test'
import '#cli/stacks.ts'
import type { Region } from '#protocol/sites.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { healthyView } from '#test/fixtures/fake-view.ts'
import { resetWorld } from '#stacks/reference/control/step-home.ts'
import { requireCapacity } from './ready-world.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'
import { a, b } from '#test/fixtures/layouts.ts'

void test('retries a rejected failback, and sends none if the home region is primary', async () => {
  let primary: Region = b
  let commands = 0
  const notes: string[] = []
  const rig = {
    view: () => Promise.resolve(healthyView(primary)),
    switchover: (_world: unknown, to: Region): Promise<void> => {
      commands += 1
      if (commands < 2) return Promise.reject(new Error('the outcome of the compare-and-swap is unknown'))
      primary = to
      return Promise.resolve()
    },
  }
  const restorePrimary = (): Promise<void> =>
    resetWorld(createFakeWorld(), (text) => notes.push(text), new AbortController().signal, rig)
  await restorePrimary()
  assert.equal(primary, 'a')
  assert.equal(commands, 2)
  assert.deepEqual(notes, ['the outcome of the compare-and-swap is unknown'])
  await restorePrimary()
  assert.equal(commands, 2)
})

void test('refuses a drill if even a new world lacks capacity', async () => {
  const { runbook } = await loadRunbook('region-loss', { set: [], canApprove: true })
  const shortfalls = ['the disk has 900 MB free, and 1100 MB are needed']
  await requireCapacity(createFakeWorld(), runbook, { findCapacityShortfalls: () => Promise.resolve([]) })
  await assert.rejects(
    requireCapacity(createFakeWorld(), runbook, { findCapacityShortfalls: () => Promise.resolve(shortfalls) }),
    /900 MB free, and 1100 MB are needed, even in a new world\. Free some disk space/,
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
  await resetWorld(createFakeWorld(), () => {}, new AbortController().signal, rig)
  assert.equal(polls, 3)
})
