import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a } from '#test/fixtures/layouts.ts'
import type { RunningWorld } from '../running-world.ts'
import { runSql } from './backups.ts'

void test('SQL has the time of a backup: reading 4 GB took longer than the three minutes of other programs', async () => {
  const exec: RunningWorld['exec'] = (_target, _argv, limitMs) =>
    Promise.resolve({ exitCode: 0, stdout: String(limitMs), stderr: '' })
  assert.equal(Number(await runSql({ ...createFakeWorld(), exec }, a, 'VACUUM')), 30 * 60_000)
})
