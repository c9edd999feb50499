import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fakeControllerStatus } from '#test/fixtures/fake-view.ts'
import { skipPauses } from '#test/fixtures/skip-pauses.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { primaryOf, runSql } from './backups.ts'
import { type DataSetView, ordersView } from './data-set-view.ts'

void test('runSql uses the 30-minute backup timeout instead of the default for exec', async () => {
  const exec: ContainerWorld['exec'] = (_target, _argv, limitMs) =>
    Promise.resolve({ exitCode: 0, stdout: String(limitMs), stderr: '' })
  assert.equal(Number(await runSql(ordersView({ ...createFakeWorld(), exec }), a, 'VACUUM')), 30 * 60_000)
})

/** The controllers report b's epoch as claimed in their first responses, and then as active. */
function viewAfterMove(claimedResponses: number): DataSetView {
  const fake = createFakeWorld()
  const active = fakeControllerStatus(b, 2, b)
  const claimed = { ...active, epoch: { ...active.epoch, state: 'claimed', primary: null } }
  let responses = 0
  const control: ContainerWorld['gateway']['control'] = async (host, { reply }) => {
    if (host.startsWith('controller.')) responses += 1
    return reply.parse(responses > claimedResponses ? active : claimed)
  }
  return ordersView({ ...fake, gateway: { ...fake.gateway, control } })
}

void test('the primary is found directly after a move, when its epoch is not yet recorded as active', async () => {
  assert.equal(await primaryOf(viewAfterMove(3)), b)
})

void test('an epoch that stays claimed has no primary', async (context) => {
  skipPauses(context)
  await assert.rejects(primaryOf(viewAfterMove(Infinity)), /data set orders has no primary/)
})
