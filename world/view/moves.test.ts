// Who is asked to carry out an order, in a world of any number of regions.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstOf, portsOf } from '#protocol/data-set.ts'
import { type Layout, standardLayout } from '#protocol/layout.ts'
import { ports, type Region } from '#protocol/sites.ts'
import { controller } from '#test/fixtures/fake-view.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a, b, c, smallLayout, topologyWith, wideLayout } from '#test/fixtures/layouts.ts'
import type { RunningWorld } from '../running-world.ts'
import { byDataSet } from './by-data-set.ts'
import { concernedBy, failover, type Move } from './moves.ts'

/** The controllers that are asked for a failover while none answers. */
async function askedIn(layout: Layout): Promise<string> {
  const asked: string[] = []
  const fake = createFakeWorld()
  const control = (host: string): Promise<never> => {
    asked.push(host)
    return Promise.reject(new Error(`${host} does not answer`))
  }
  const world = {
    ...fake,
    dataSet: firstOf(topologyWith(layout)),
    topology: topologyWith(layout),
    gateway: { ...fake.gateway, control },
  }
  await assert.rejects(failover(world, { to: null, acceptDataLoss: false }), /no controller of world fake answers/)
  return asked.join(' ')
}

void test('a failover is ordered from a region that is not home, and each other controller is asked after it', async () => {
  assert.equal(await askedIn(standardLayout), 'controller.b controller.a controller.c')
  assert.equal(await askedIn(wideLayout), 'controller.b controller.a controller.c controller.d controller.e')
  assert.equal(await askedIn(smallLayout), 'controller.a')
})

/** Two data sets: `orders`, at home in a, and `stock`, at home in b, with their primaries where this says. */
function worldWith(primaries: Readonly<Record<number, Region>>, replicas = {}): readonly RunningWorld[] {
  const fake = createFakeWorld()
  const control: RunningWorld['gateway']['control'] = async (host, { port = ports.control, reply }) => {
    const primary = primaries[port]
    if (primary === undefined || !host.startsWith('controller.')) throw new Error(`${host} does not answer`)
    return reply.parse(controller(a, 3, primary))
  }
  const topology = { ...fake.topology, 'more-data-sets': { stock: b }, replicas }
  return byDataSet({ ...fake, topology, gateway: { ...fake.gateway, control } })
}

void test('an order is for the data sets that it would move, and for the first if it would move none', async () => {
  const [orders, stock] = [ports.control, portsOf({ place: 1 }).control]
  const namesOf = async (primaries: Readonly<Record<number, Region>>, move: Partial<Move>): Promise<string> => {
    const whole = { kind: 'failback', to: null, acceptDataLoss: false, ...move } as const
    return (await concernedBy(worldWith(primaries), whole)).map(({ dataSet }) => dataSet.name).join(' ')
  }
  assert.equal(await namesOf({ [orders]: b, [stock]: b }, {}), 'orders', 'stock is at home')
  assert.equal(await namesOf({ [orders]: a, [stock]: c }, {}), 'stock')
  assert.equal(await namesOf({ [orders]: a, [stock]: b }, {}), 'orders', 'its refusal has to be told')
  assert.equal(await namesOf({ [orders]: a, [stock]: b }, { kind: 'switchover', to: c }), 'orders stock')
  // Nobody takes writes in this world.
  assert.equal(await namesOf({ [orders]: a, [stock]: b }, { kind: 'failover' }), 'orders stock')
})

void test('a data set stays where it is if an order names a region that does not hold it; asked for alone, that is refused', async () => {
  const views = worldWith({ [ports.control]: a, [portsOf({ place: 1 }).control]: b }, { stock: [a, b] })
  const move = { kind: 'switchover', to: c, acceptDataLoss: false } as const
  assert.deepEqual(await concernedBy(views, move), views.slice(0, 1))
  await assert.rejects(concernedBy(views.slice(1), move), /expected a region that holds stock \(a, b\), saw c$/)
})
