// Injects, proves and heals every fault kind of the reference stack. A kind that this world does not support fails its test.
import '#cli/stacks.ts'
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { supportedFaults } from '#chaos/library.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { acquireFaultWorld, checksumOrders, insertOrders } from '#test/rigs/fault-world.ts'
import { releaseSharedWorld } from '#test/rigs/take-world.ts'
import { tryFault, waitUntilHealthy } from '#test/rigs/try-fault.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'

/** Replaces examples that target a load balancer, which a world with DNS steering does not have. */
const replacements = new Map([['health-check-blind', { target: 'dns.b' }]])

let world: DockerWorld
let originalOrders: string

before(async () => {
  world = await acquireFaultWorld()
  await insertOrders(world, 'Barbara')
  originalOrders = await checksumOrders(world)
})
after(releaseSharedWorld)

for (const { kind, examples } of supportedFaults(referenceTopology.parse({ steering: 'dns' })))
  void test(`${kind} takes effect, and healing it leaves a healthy world with all its orders`, async (context) => {
    await tryFault(world, { kind, options: replacements.get(kind) ?? examples[0] }, context)
    await waitUntilHealthy(world)
    assert.equal(await checksumOrders(world), originalOrders)
  })
