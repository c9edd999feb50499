import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'

void test('an unknown fault kind is rejected before a world is started', () => {
  const argv = [`${import.meta.dirname}/main.ts`, 'watchdog', '--kind', 'luck']
  const { status, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' })
  assert.match(stderr, /unknown fault kind "luck".*list faults/)
  assert.equal(status, 3)
})
