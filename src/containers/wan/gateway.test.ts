import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { sitesOf } from '#schema/topology/layout.ts'
import { wanSnapshot } from '#schema/world/wan-snapshot.ts'
import { createLog } from '#util/log.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { standardPlan } from '#test/fixtures/reference-layouts.ts'
import { createGateway } from './gateway.ts'
import { Ledger } from './ledger.ts'
import { Links } from './links.ts'
import { createSharedMemory, SharedTable } from './shared-table.ts'

const headers = { authorization: 'Bearer token-of-this-world' }

function createRig(context: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-gateway-'))
  context.after(() => rmSync(folder, { recursive: true }))
  const log = createLog('test', 'silent')
  const links = new Links(standardPlan, new SharedTable(createSharedMemory(sitesOf(standardPlan))), log)
  const gateway = createGateway({
    token: 'token-of-this-world',
    tokenFile: 'token',
    layout: standardPlan,
    hosts: new Map(),
    links,
    extension: undefined,
    ledger: new Ledger(join(folder, 'ledger.json')),
    locksFile: join(folder, 'locks.json'),
    log,
  })
  return { gateway, links }
}

void test('the snapshot lists the link changes and the fenced sites', async (context) => {
  const { gateway, links } = createRig(context)
  links.change([{ id: 'x', from: [a], to: [b], set: { up: false } }])
  links.fence(new Set([c]))
  const { layers, fenced } = wanSnapshot.parse((await gateway.inject({ url: '/snapshot', headers })).json()).links
  assert.deepEqual([layers.map(({ id }) => id), fenced], [['x'], [c]])
})

void test('a request for an unknown site is rejected and changes nothing', async (context) => {
  const { gateway, links } = createRig(context)
  const sendRequest = async (payload: object): Promise<readonly [number, string]> => {
    const reply = await gateway.inject({ method: 'POST', url: '/links', headers, payload })
    return [reply.statusCode, reply.json<{ reason?: string }>().reason ?? '']
  }
  const cut = (to: string): object => ({ changes: [{ id: 'x', from: ['a'], to: ['b', to], set: { up: false } }] })
  assert.deepEqual(await sendRequest(cut('mars')), [
    400,
    'field changes.0.to.1: expected one of a, b, c, na, eu, ap, found "mars"',
  ])
  assert.deepEqual(links.state().layers, [])
  assert.equal((await sendRequest(cut('c')))[0], 200)
})
