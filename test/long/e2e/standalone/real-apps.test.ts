// Unmodified applications, from `init` to a drill with writes, with the npm tarball. Miniflux is in test/e2e/compose/.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { RealApp } from '#test/rigs/real-app.ts'
import { installTarball } from '#test/rigs/tarball.ts'

const home = mkdtempSync(join(tmpdir(), 'firedrill-real-apps-'))
before(() => installTarball(home))
after(() => rmSync(home, { recursive: true }))

/** `up` keeps the world of the previous drill. */
async function drillWrites(app: RealApp, exitCode: number, name: string): Promise<void> {
  app.set('workload', app.example.workload)
  assert.match(await app.firedrill(0, 'up'), /is already running/)
  await app.firedrill(exitCode, 'run', '--case', name)
  await app.assertLost(0)
}

void test('Synapse links to no page that queries its database, and keeps read-only connections', async (context) => {
  const app = new RealApp(context, 'synapse', home)
  await app.firedrill(0, 'init')
  app.set('setup', app.example.setup)
  assert.match(await app.firedrill(3, 'run'), /Which URL.*does not query db every time: [^:]*\/health/s)
  app.set('workload', { check: { get: 'http://synapse:8008/_matrix/client/v3/profile/@drill:example.test' } })
  assert.match(await app.firedrill(1, 'run', '--case', 'silent'), /is already running.*hung/s)
  await drillWrites(app, 1, 'read-only')
})

void test('Gitea gets requests for its database, its sessions and its cache', async (context) => {
  const app = new RealApp(context, 'gitea', home)
  await app.firedrill(0, 'init')
  app.set('setup', app.example.setup)
  assert.match(await app.firedrill(0, 'run', '--case', 'db-reset'), /no GET request that always reaches queue;/)
  const { workload } = app.example
  const issue = { post: 'http://gitea:3000/api/v1/repos/drill/demo/issues', json: { title: '{key}' } }
  app.set('workload', { ...workload, write: issue })
  await app.firedrill(0, 'run', '--case', 'db-reset')
  const { faults, keyTables } = app.latestCases()[0]!
  assert.equal(faults[0]!.transactionsCut, 1)
  assert.match(keyTables!.verified.join(), /issue/)
  await drillWrites(app, 0, 'db-reset')
})

void test('WordPress is not drilled until it is installed', async (context) => {
  const app = new RealApp(context, 'wordpress', home)
  await app.firedrill(0, 'init')
  assert.match(await app.firedrill(3, 'run'), /Location: .*install\.php.*not set up/s)
  app.set('setup', app.example.setup)
  assert.match(await app.firedrill(0, 'run', '--case', 'reset'), /is already running.*found a workload/s)
  await drillWrites(app, 0, 'reset')
})
