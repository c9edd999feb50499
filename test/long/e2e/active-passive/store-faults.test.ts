// Injects, verifies and heals the Kafka, etcd and disk faults. No event may be missing afterwards, even though the
// outbox has already deleted it.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { after, before, describe, test } from 'node:test'
import { asReference, ordersView } from '#stacks/reference/control/data-set-view.ts'
import { storesForEntity } from '#stacks/reference/final-reads/entity.ts'
import { orderEntity } from '#stacks/reference/final-reads/orders.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { manualDrill } from '#protocol/wan.ts'
import { readOrdersEndOffsets } from '#stacks/reference/faults/stores.ts'
import { targetName } from '#protocol/service.ts'
import { EventTable } from '#stacks/reference/final-reads/event-table.ts'
import { KafkaReader } from '#stacks/reference/final-reads/kafka.ts'
import { agentStatus } from '#services/shared/reference/agent.ts'
import { busReply } from '#services/shared/reference/bus.ts'
import { standardLayout } from '#protocol/layout.ts'
import { ports, type Region } from '#protocol/sites.ts'
import { a, c } from '#test/fixtures/layouts.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import { faultVariantName, storeFaultVariants } from '#test/rigs/fault-forms.ts'
import { acquireSharedWorld, docker, releaseSharedWorld, sharedWorldName } from '#test/rigs/take-world.ts'
import { tryFault } from '#test/rigs/try-fault.ts'

const { regions } = standardLayout

describe('store faults', () => {
  let world: DockerWorld
  const placed: string[] = []

  before(async () => {
    world = await acquireSharedWorld()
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
        storesForEntity(ordersView(asReference(world)), orderEntity),
        region,
        fromTheStart,
        new EventTable([region]),
      )
      await eventually(`every order in kafka.${region}`, async () => {
        await kafka.readToEnd()
        return placed.every((id) => kafka.writeIds.has(id))
      })
    }
  }

  async function removeWithVolumes(names: readonly string[]): Promise<void> {
    const removed = (await world.containers()).filter((each) => names.includes(targetName(each)))
    for (const each of removed) {
      const container = docker.getContainer(each.id)
      const { Mounts: mounts } = await container.inspect()
      await container.remove({ force: true })
      for (const { Name: volume, Destination: folder } of mounts)
        if (volume !== undefined && folder !== '/run/firedrill') await docker.getVolume(volume).remove()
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

  test('heal recreates removed containers, and rebuilds lost volumes from the other regions', async () => {
    await place(20)
    await removeWithVolumes(['app.b', 'postgres.c', 'etcd.c'])
    const refused = await firedrill('up', '--world', sharedWorldName)
    assert.match(refused.stderr, /it is missing app\.b, etcd\.c, postgres\.c; repair it: \.\/firedrill fault heal/)
    const { exitCode, stdout, stderr } = await firedrill('fault', 'heal', '--world', sharedWorldName)
    assert.equal(exitCode, 0, stderr)
    for (const line of [
      'app.b recreated$',
      'postgres.c recreated; its disk was lost',
      'etcd.c recreated; its disk was lost',
    ])
      assert.match(stdout, new RegExp(`healed: ${line}`, 'm'))
    const call = { method: 'GET', path: '/status', reply: agentStatus, timeoutMs: 3000 } as const
    await eventually('postgres.c to be a complete copy', async () => {
      const { empty, consistent, following } = await world.gateway.control('postgres.c', call)
      return !empty && consistent && following === a
    })
    assert.ok((await ordersIn(c)) >= placed.length)
    assert.equal((await firedrill('up', '--world', sharedWorldName)).exitCode, 0)
  })

  test('the backfill after a Kafka disk loss does not multiply events in any region', async () => {
    const orders = await ordersIn(a)
    for (const region of regions) {
      const { ends } = (await readOrdersEndOffsets(ordersView(asReference(world)), region)) ?? { ends: [] }
      const records = ends.reduce((sum, end) => sum + end, 0)
      assert.ok(records < 2 * orders, `kafka.${region} has ${records} records of ${orders} orders`)
    }
  })

  test('after all Postgres disks are lost, heal and up suggest accepting data loss, which makes the world usable', async () => {
    await removeWithVolumes(regions.map((region) => `postgres.${region}`))
    const command = `./firedrill failover --accept-data-loss --world ${sharedWorldName}`
    const healed = await firedrill('fault', 'heal', '--world', sharedWorldName)
    assert.equal(healed.exitCode, 3, healed.stderr)
    assert.ok(healed.stdout.includes(command), healed.stdout)
    const refused = await firedrill('up', '--world', sharedWorldName)
    assert.equal(refused.exitCode, 3, refused.stderr)
    assert.ok(refused.stderr.trimEnd().endsWith(command), refused.stderr)
    const accepted = await firedrill('failover', '--accept-data-loss', '--world', sharedWorldName)
    assert.equal(accepted.exitCode, 0, accepted.stderr)
    const { exitCode, stderr } = await firedrill('up', '--world', sharedWorldName)
    assert.equal(exitCode, 0, stderr)
  })
})
