import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a } from '#test/fixtures/layouts.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { runSql } from './backups.ts'
import { ordersView } from './data-set-view.ts'

void test('runSql uses the 30-minute backup timeout instead of the default for exec', async () => {
  const exec: RunningWorld['exec'] = (_target, _argv, limitMs) =>
    Promise.resolve({ exitCode: 0, stdout: String(limitMs), stderr: '' })
  assert.equal(Number(await runSql(ordersView({ ...createFakeWorld(), exec }), a, 'VACUUM')), 30 * 60_000)
})
