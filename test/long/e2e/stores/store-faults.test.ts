// Injects, verifies and heals the Kafka, etcd and disk faults. No event may be missing afterwards, even though the
// outbox has already deleted it.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { after, before, describe, test } from 'node:test'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { manualDrill } from '#schema/world/wan.ts'
import { readOrdersEndOffsets } from '#shipped-stacks/reference/faults/stores.ts'
import { EventTable } from '#shipped-stacks/reference/final-reads/event-table.ts'
import { KafkaReader } from '#shipped-stacks/reference/final-reads/kafka.ts'
import { busReply } from '#services/shared/reference/bus.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import { a } from '#test/fixtures/layouts.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { eventually } from '#test/rigs/rig.ts'
import { faultVariantName, storeFaultVariants } from '#test/rigs/fault-forms.ts'
import { acquireSharedWorld, releaseSharedWorld } from '#test/rigs/take-world.ts'
import { tryFault } from '#test/rigs/try-fault.ts'

const { regions } = standardLayout

describe('store faults', () => {
  let world: DockerWorld
  const placed: string[] = []

  before(async () => {
    world = await acquireSharedWorld('--set', 'disks=1GiB', '--set', 'clocks=true')
  })
  after(releaseSharedWorld)

  /** Places orders in region a and waits for an empty outbox, so that only Kafka has their events. */
  async function place(count: number): Promise<void> {
    const forward = await world.gateway.forward('gate.a', ports.app)
    for (let at = 0; at < count; at += 1) {
      const key = randomUUID()
      const id = await eventually('an ack', async () => {
        const response = await fetch(`http://127.0.0.1:${forward.port}/orders`, {
          method: 'POST',
          headers: { 'content-type': 'application/json', 'idempotency-key': key },
          body: JSON.stringify({ customer: 'Ada', item: 'lamp', quantity: 1 }),
        })
        return response.ok && ((await response.json()) as { id: string }).id
      })
      placed.push(id)
    }
    await forward.close()
    const call = { method: 'GET', path: '/bus', reply: busReply, timeoutMs: 3000 } as const
    await eventually('every event to be done', async () => {
      const { relay } = await world.gateway.control('gate.a', call)
      return relay.active && relay.unconfirmed === 0 && relay.done >= placed.length
    })
  }

  async function ordersIn(region: Region): Promise<number> {
    const count = ['psql', '-U', 'agent', '-d', 'firedrill', '-At', '-c', 'SELECT count(*) FROM orders']
    return Number((await world.exec({ site: region, service: 'postgres' }, count)).stdout)
  }

  async function assertEventsInAllRegions(): Promise<void> {
    for (const region of regions) {
      const fromTheStart = { topicId: '', offsets: new Map<number, number>() }
      await using kafka = new KafkaReader(
        ordersView(asReference(world)),
        region,
        fromTheStart,
        new EventTable([region]),
      )
      // A broker that the heal has restarted may not accept connections yet.
      await eventually(`every order in kafka.${region}`, () =>
        kafka.readToEnd().then(
          () => placed.every((id) => kafka.writeIds.has(id)),
          () => false,
        ),
      )
    }
  }

  for (const form of storeFaultVariants)
    test(`${faultVariantName(form)}: takes effect and heals`, async (context) => {
      await place(20)
      await tryFault(world, form, context)
      await assertEventsInAllRegions()
    })

  test('events reach every Kafka while the clocks of the stores are a day behind', async () => {
    const spec = parseFault({
      id: 'skew',
      kind: 'clock-skew',
      target: 'kafka.*, redis.a, etcd.a',
      by: '-24h',
      for: '10m',
    })
    const { entry } = await injectFault(world, manualDrill, spec)
    try {
      await proveFault(world, entry)
      await place(5)
      await assertEventsInAllRegions()
    } finally {
      await healFault(world, entry)
    }
  })

  test('the backfill after a Kafka disk loss does not multiply events in any region', async () => {
    const orders = await ordersIn(a)
    for (const region of regions) {
      const { ends } = (await readOrdersEndOffsets(ordersView(asReference(world)), region)) ?? { ends: [] }
      const records = ends.reduce((sum, end) => sum + end, 0)
      assert.ok(records < 2 * orders, `kafka.${region} has ${records} records of ${orders} orders`)
    }
  })
})
