// The provisioner's rules: epochs, who may scale down, what it hands the guard, and how it fails.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { standardLayout } from '#protocol/layout.ts'
import { atStandbySize } from '#protocol/provisioner.ts'
import { createLog } from '#runtime/log.ts'
import { b, c } from '#test/fixtures/layouts.ts'
import { Provisioner } from './provisioner.ts'

/** b and c were scaled down in epoch 1. `again`: the same after a restart of the WAN. */
function atRest(context: TestContext): { provisioner: Provisioner; again: () => Provisioner } {
  const folder = mkdtempSync(join(tmpdir(), 'provisioner-'))
  context.after(() => rmSync(folder, { recursive: true }))
  const world = { ...standardLayout, pattern: 'pilot-light' } as const
  const again = (): Provisioner => new Provisioner(world, join(folder, 'orders.json'), createLog('wan', 'silent'))
  const provisioner = again()
  for (const [index, region] of [b, c].entries()) {
    provisioner.order('operator', { region, size: 'standby', epoch: 1 })
    provisioner.done(index + 1)
  }
  return { provisioner, again }
}

const upB = { region: b, size: 'full', epoch: 2 }

void test('an order is handed out until it is done, also after a restart; a controller that asks again learns that', async (context) => {
  const { provisioner, again } = atRest(context)
  const { body: taken } = provisioner.order('controller', upB)
  assert.deepEqual(provisioner.order('controller', upB).body, taken)
  const restarted = again()
  assert.deepEqual([await restarted.next(), await restarted.next()], [taken, taken])
  restarted.done(3)
  assert.equal(await restarted.next(), null)
  const { body } = restarted.order('controller', upB)
  assert.ok('id' in body && body.id === 3 && body.doneNs !== null)
})

void test("an operator's late order does not stop the primary of a later epoch, and no controller scales down", (context) => {
  const { provisioner, again } = atRest(context)
  provisioner.order('controller', upB)
  assert.equal(again().order('operator', { region: b, size: 'standby', epoch: 1 }).status, 409)
  assert.throws(() => provisioner.order('controller', { ...upB, size: 'standby' }), /only an operator scales/)
  assert.deepEqual(atStandbySize(again().state().orders), [c])
})

void test('the size of a region outlives any number of orders for others', (context) => {
  const { provisioner } = atRest(context)
  for (let epoch = 2; epoch < 80; epoch += 1) provisioner.order('controller', { ...upB, epoch })
  const { orders } = provisioner.state()
  assert.deepEqual([atStandbySize(orders), orders.length], [[c], 51])
})

void test('scaling up is handed out before scaling down', async (context) => {
  const { provisioner } = atRest(context)
  provisioner.order('operator', { region: b, size: 'standby', epoch: 1 })
  provisioner.order('controller', { ...upB, region: c })
  assert.equal((await provisioner.next())?.region, c)
})

void test('while it is down it takes no order and carries none out; afterwards it goes on', async (context) => {
  const { provisioner } = atRest(context)
  provisioner.order('controller', upB)
  provisioner.breakage.break({ mode: 'down' }, 'down', undefined)
  assert.deepEqual([provisioner.order('controller', upB).status, await provisioner.next()], [503, null])
  provisioner.breakage.mend()
  assert.equal((await provisioner.next())?.region, b)
})

void test('without capacity it still scales down; with a delay it takes the order, and holds it back', async (context) => {
  const { provisioner } = atRest(context)
  provisioner.breakage.break({ mode: 'no-capacity' }, 'full', undefined)
  assert.equal(provisioner.order('controller', upB).status, 503)
  assert.equal(provisioner.order('operator', { region: c, size: 'standby', epoch: 1 }).status, 200)
  provisioner.done(3)
  provisioner.breakage.break({ mode: 'no-capacity', delayMs: 3_600_000 }, 'slow', undefined)
  assert.deepEqual([provisioner.order('controller', upB).status, await provisioner.next()], [200, null])
  provisioner.breakage.break({ mode: 'no-capacity', delayMs: 1 }, 'slow', undefined)
  assert.equal((await provisioner.next())?.region, b)
})

void test('a new request ends the long poll without a timer', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] })
  const { provisioner } = atRest(context)
  const next = provisioner.next()
  provisioner.order('controller', upB)
  assert.equal((await next)?.region, b)
})
