// Drills a required second store that only the reads of a healthy app use.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeProject } from '../../../fixtures/compose-project.ts'
import { firedrill } from '../../../rigs/firedrill.ts'
import { testWorldName } from '../../../rigs/world-name.ts'
import { checkout } from '#world/host/checkout.ts'

const notes = { write: { put: 'http://app:8080/notes/{key}' }, read: { get: 'http://app:8080/notes/{key}' } }
const health = { check: { get: 'http://app:8080/health' } }
/** Starts the app with more pooled connections than the load needs, as after a burst. */
const withIdleConnections = `
from cache import cache
pool = cache.connection_pool
for connection in [pool.get_connection("GET") for _ in range(12)]: pool.release(connection)
import app`
const app = { working_dir: '/srv', command: ['python3', '-c', withIdleConnections] }

for (const [title, cache, workload, cases, expected, ...settings] of [
  ['with a URL passes', { url: 'redis://cache' }, notes, 'cache-reset,cache-silent', /^PASS/m],
  ['with only a port passes', { port: 6379 }, notes, 'cache-reset,cache-new-address', /^PASS/m],
  ['whose pool is mostly idle passes', { port: 6379 }, notes, 'cache-silent', /^PASS/m, '--set', 'load.rate=12/s'],
  ['that no request uses is untested', { port: 6379 }, health, 'cache-reset', /^UNKNOWN.*No request used cache/ms],
] as const)
  void test(`a store ${title}`, async (context) => {
    const world = ['--world', testWorldName('stores')]
    context.after(() => firedrill('down', ...world))
    const topology = {
      compose: [join(checkout, 'examples/apps/redis-cache/compose.yaml'), 'pool.yaml'],
      environment: { CACHE: 'fixed/cache.py' },
      dependencies: { db: { url: 'postgres://notes:${DB_PASSWORD}@db/notes' }, cache },
      workload,
    }
    const files = { 'topology.yaml': JSON.stringify(topology), 'pool.yaml': JSON.stringify({ services: { app } }) }
    const file = join(writeProject(context, files), 'topology.yaml')
    const options = ['--topology', file, '--case', cases, '--no-dashboard', ...world, ...settings]
    const { stdout, stderr } = await firedrill('run', 'database-failover', ...options)
    assert.match(stdout, expected, stderr + stdout)
  })
