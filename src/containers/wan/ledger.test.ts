import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { sitesOf, standardLayout } from '#schema/topology/layout.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { createLog } from '#util/log.ts'
import { FenceDevice } from '#services/wan/fence-device.ts'
import { Ledger } from './ledger.ts'
import { Links } from './links.ts'
import { createSharedMemory, SharedTable } from './shared-table.ts'

function folder(context: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'firedrill-ledger-'))
  context.after(() => rmSync(path, { recursive: true }))
  return path
}
const entry = {
  id: 'd.x',
  drill: 'd',
  kind: 'region-freeze',
  target: 'region a',
  detail: {},
  injectedNs: '1',
  expiresNs: '2',
}

void test('renewal and the healing mark are persisted, and ignore unknown entries', (context) => {
  const file = join(folder(context), 'ledger.json')
  const ledger = new Ledger(file)
  assert.equal(ledger.renew('d.x', 9n), false)
  ledger.markHealing('d.x')
  assert.deepEqual(ledger.entries(), [])
  ledger.put(entry)
  assert.equal(ledger.renew('d.x', 9n), true)
  ledger.markHealing('d.x')
  const [reloaded] = new Ledger(file).entries()
  const { healingNs = '', ...rest } = reloaded ?? {}
  assert.deepEqual(rest, { ...entry, expiresNs: '9', healing: true })
  assert.ok(BigInt(healingNs) > 0n)
  ledger.markHealing('d.x')
  assert.equal(ledger.entries()[0]?.healingNs, healingNs, 'a repeated heal keeps the original start time')
})

void test('the history lists the most recently removed entries with their removal times, oldest first', (context) => {
  const ledger = new Ledger(join(folder(context), 'ledger.json'))
  ledger.delete('d.x')
  assert.deepEqual(ledger.history(), { entries: [], past: [] })
  for (let index = 0; index < 201; index += 1) {
    ledger.put({ ...entry, id: `d.${index}` })
    ledger.markHealing(`d.${index}`)
    ledger.delete(`d.${index}`)
  }
  const { entries, past } = ledger.history()
  assert.deepEqual([entries.length, past.length, past[0]?.entry.id, past.at(-1)?.entry.id], [0, 200, 'd.1', 'd.200'])
  assert.ok(
    past.every((ended) => ended.entry.healing === true && BigInt(ended.goneNs) >= BigInt(ended.entry.healingNs ?? 0)),
  )
})

void test('a fence device fault is renewed only by its own ID, and its end is recorded', (context) => {
  mockTimers(context.mock, { apis: ['setTimeout'] })
  const log = createLog('wan', 'silent', {})
  const links = new Links(standardLayout, new SharedTable(createSharedMemory(sitesOf(standardLayout))), log)
  const device = new FenceDevice(standardLayout, join(folder(context), 'fence.json'), links, log)
  device.breakage.break('silent', 'one', 1000)
  device.breakage.renew('other', 60_000)
  device.breakage.renew('one', 5000)
  context.mock.timers.tick(4999)
  assert.deepEqual([device.state().broken, device.state().brokenBy], ['silent', 'one'])
  context.mock.timers.tick(1)
  device.breakage.renew('one', 5000)
  assert.equal(device.state().broken, null)
  device.breakage.break('refuse', 'two', undefined)
  device.breakage.heal()
  assert.deepEqual(
    device.state().ended.map(({ id, why }) => [id, why]),
    [
      ['one', 'expired'],
      ['two', 'removed'],
    ],
  )
})
