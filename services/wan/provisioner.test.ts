// The provisioner: epochs, permissions, request order and injected faults.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import { regionsAtStandbySize } from '#services/shared/reference/provisioner.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { createLog } from '#util/log.ts'
import { b, c } from '#test/fixtures/layouts.ts'
import { Provisioner } from './provisioner.ts'

/** Creates a provisioner with b and c scaled down in epoch 1. `again` simulates a restart of the WAN. */
function atRest(context: TestContext): { provisioner: Provisioner; again: () => Provisioner } {
  const folder = mkdtempSync(join(tmpdir(), 'provisioner-'))
  context.after(() => rmSync(folder, { recursive: true }))
  const world = { ...standardLayout, pattern: 'pilot-light' } as const
  const again = (): Provisioner => new Provisioner(world, join(folder, 'orders.json'), createLog('wan', 'silent'))
  const provisioner = again()
  for (const [index, region] of [b, c].entries()) {
    provisioner.submit('operator', { region, size: 'standby', epoch: 1 })
    provisioner.done(index + 1)
  }
  return { provisioner, again }
}

const upB = { region: b, size: 'full', epoch: 2 }

void test('a request stays pending across a restart until it is done, and a repeated request reports completion', async (context) => {
  const { provisioner, again } = atRest(context)
  const { body: taken } = provisioner.submit('controller', upB)
  assert.deepEqual(provisioner.submit('controller', upB).body, taken)
  const restarted = again()
  assert.deepEqual([await restarted.next(), await restarted.next()], [taken, taken])
  restarted.done(3)
  assert.equal(await restarted.next(), null)
  const { body } = restarted.submit('controller', upB)
  assert.ok('id' in body && body.id === 3 && body.doneNs !== null)
})

void test('a stale operator request cannot scale down the new primary, and controllers cannot scale down', (context) => {
  const { provisioner, again } = atRest(context)
  provisioner.submit('controller', upB)
  assert.equal(again().submit('operator', { region: b, size: 'standby', epoch: 1 }).status, 409)
  assert.throws(() => provisioner.submit('controller', { ...upB, size: 'standby' }), /only an operator can scale/)
  assert.deepEqual(regionsAtStandbySize(again().state().orders), [c])
})

void test('the size of a region is retained after many requests for other regions', (context) => {
  const { provisioner } = atRest(context)
  for (let epoch = 2; epoch < 80; epoch += 1) provisioner.submit('controller', { ...upB, epoch })
  const { orders } = provisioner.state()
  assert.deepEqual([regionsAtStandbySize(orders), orders.length], [[c], 51])
})

void test('scaling up takes priority over scaling down', async (context) => {
  const { provisioner } = atRest(context)
  provisioner.submit('operator', { region: b, size: 'standby', epoch: 1 })
  provisioner.submit('controller', { ...upB, region: c })
  assert.equal((await provisioner.next())?.region, c)
})

void test('a provisioner that is down neither accepts nor executes requests, and resumes when healed', async (context) => {
  const { provisioner } = atRest(context)
  provisioner.submit('controller', upB)
  provisioner.breakage.break({ mode: 'down' }, 'down', undefined)
  assert.deepEqual([provisioner.submit('controller', upB).status, await provisioner.next()], [503, null])
  provisioner.breakage.heal()
  assert.equal((await provisioner.next())?.region, b)
})

void test('without capacity it can still scale down; with a delay it accepts a request but postpones it', async (context) => {
  const { provisioner } = atRest(context)
  provisioner.breakage.break({ mode: 'no-capacity' }, 'full', undefined)
  assert.equal(provisioner.submit('controller', upB).status, 503)
  assert.equal(provisioner.submit('operator', { region: c, size: 'standby', epoch: 1 }).status, 200)
  provisioner.done(3)
  provisioner.breakage.break({ mode: 'no-capacity', delayMs: 3_600_000 }, 'slow', undefined)
  assert.deepEqual([provisioner.submit('controller', upB).status, await provisioner.next()], [200, null])
  provisioner.breakage.break({ mode: 'no-capacity', delayMs: 1 }, 'slow', undefined)
  assert.equal((await provisioner.next())?.region, b)
})

void test('a new request ends the long poll without a timer', async (context) => {
  mockTimers(context.mock, { apis: ['setTimeout'] })
  const { provisioner } = atRest(context)
  const next = provisioner.next()
  provisioner.submit('controller', upB)
  assert.equal((await next)?.region, b)
})

void test('an epoch far ahead does not block the current one, but still fences its predecessors', (context) => {
  const { provisioner, again } = atRest(context)
  assert.throws(() => provisioner.submit('controller', { ...upB, epoch: Number.MAX_SAFE_INTEGER }), /field epoch/)
  const statuses = [50_000, 49_999, 2, 1].map((epoch) => again().submit('operator', { ...upB, epoch }).status)
  assert.deepEqual(statuses, [200, 409, 200, 409])
})
