import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { sitesOf } from '#schema/topology/layout.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { loadTestbedConfig } from '#util/config.ts'
import { createLog } from '#util/log.ts'
import { b } from '#test/fixtures/layouts.ts'
import { topologyVariable } from '#test/fixtures/reference-layouts.ts'
import type { WanModule } from '#containers/wan/extension.ts'
import { createGateway } from '#containers/wan/gateway.ts'
import { Ledger } from '#containers/wan/ledger.ts'
import { Links } from '#containers/wan/links.ts'
import { createSharedMemory, SharedTable } from '#containers/wan/shared-table.ts'
import * as module from './module.ts'

/** Starts a WAN in which region b was fenced earlier. */
function restartWan(context: TestContext) {
  const stateFolder = mkdtempSync(join(tmpdir(), 'firedrill-wan-'))
  context.after(() => rmSync(stateFolder, { recursive: true }))
  writeFileSync(join(stateFolder, 'fence.json'), JSON.stringify([{ dataSet: 'orders', epoch: 2, fenced: [b] }]))
  const config = loadTestbedConfig(topologyVariable({}))
  const layout = config.topology
  const log = createLog('test', 'silent')
  const links = new Links(layout, new SharedTable(createSharedMemory(sitesOf(layout))), log)
  const extension = (module satisfies WanModule).createExtension({ config, links, stateFolder, log })
  const ledger = new Ledger(join(stateFolder, 'ledger.json'))
  const files = { tokenFile: 'token', locksFile: join(stateFolder, 'locks.json') }
  const gateway = createGateway({ ...files, token: 'token', layout, hosts: new Map(), links, extension, ledger, log })
  const send = (method: 'GET' | 'PUT' | 'POST' | 'DELETE', url: string, payload = {}) =>
    gateway.inject({ method, url, payload, headers: { authorization: 'Bearer token' } })
  return { links, send }
}

void test('a fence is restored at startup, and can be cleared only for a region', async (context) => {
  const { links, send } = restartWan(context)
  assert.deepEqual(links.state().fenced, [b])
  assert.equal((await send('DELETE', '/fence/na')).statusCode, 400)
  await send('DELETE', '/fence/b')
  assert.deepEqual(links.state().fenced, [])
})

void test('the snapshot shows a device fault until its renewed lease expires', async (context) => {
  const { send } = restartWan(context)
  const entry = { id: 'x', drill: 'd', kind: 'fence-break', target: 'wan', detail: {}, injectedNs: '0', expiresNs: '0' }
  await send('PUT', '/ledger/x', entry)
  mockTimers(context.mock, { apis: ['setTimeout'] })
  await send('POST', '/fence/break', { id: 'x', mode: 'refuse', expiresInMs: 1000 })
  await send('POST', '/ledger/x/renew', { expiresInMs: 3000 })
  for (const expected of ['x', null]) {
    context.mock.timers.tick(2000)
    assert.equal((await send('GET', '/snapshot')).json().fence.brokenBy, expected)
  }
})
