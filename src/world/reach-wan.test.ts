import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DockerWorld } from './docker/docker-world.ts'
import { waitForWan } from './reach-wan.ts'

void test('times out if the WAN never listens', { timeout: 5000 }, async () => {
  const silent = {
    name: 'x',
    containers: async () => [{ service: 'wan', state: 'running' }],
    exec: async () => ({ exitCode: 1 }),
  }
  const reached = waitForWan(silent as unknown as DockerWorld, new AbortController().signal, 100)
  await assert.rejects(reached, /the WAN of world x is running but not listening after 0\.1 s/)
})
