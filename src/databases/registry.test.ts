import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { databaseOf, listDatabases, registerDatabase } from './registry.ts'

// A wrong folder would silently disable the log patterns.
void test('each database names its own folder', async () => {
  for (const database of listDatabases()) {
    assert.equal((await import(join(checkout, database.folder, 'database.ts'))).database, database)
    assert.ok(existsSync(join(checkout, database.folder, 'log-patterns.yaml')), database.label)
  }
})

void test('an unknown scheme gets no driver, and a plug-in cannot take a known one', () => {
  for (const scheme of ['oracle', 'redis+cluster', '']) assert.throws(() => databaseOf(scheme), /must start with/)
  const rival = { ...databaseOf('etcd'), schemes: [{ name: 'postgresql', port: 1 }] } as const
  assert.throws(() => registerDatabase(rival, checkout), /another database has the scheme postgresql/)
})
