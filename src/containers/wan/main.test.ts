import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'

void test('the WAN exits if the module that the stack names cannot be loaded', () => {
  const env = {
    FIREDRILL_TOPOLOGY: JSON.stringify({ stack: 'other', regions: ['a'], areas: { a: 'a' }, home: 'a' }),
    FIREDRILL_MODULE: 'missing.ts',
    // A WAN that continued would fail here, before it changes this machine's network.
    FIREDRILL_SECRETS: '/dev/null/secrets.json',
  }
  const { status, output } = spawnSync(process.execPath, [join(import.meta.dirname, 'main.ts')], { env })
  assert.equal(status, 1)
  assert.match(output.join(''), /Cannot find module .*missing\.ts.*wan is exiting/)
})
