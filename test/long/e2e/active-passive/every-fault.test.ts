// Injects every fault kind into a healthy world, except those that neighboring test files cover in all variants.
import { after, before, beforeEach, describe, test } from 'node:test'
import { allFaultExamples } from '#test/fixtures/fault-examples.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { faultVariantName, networkFaultVariants, storeFaultVariants } from '#test/rigs/fault-forms.ts'
import { acquireSharedWorld, releaseSharedWorld } from '#test/rigs/take-world.ts'
import { tryFault, waitUntilHealthy } from '#test/rigs/try-fault.ts'

const elsewhere: ReadonlySet<string> = new Set([
  ...[...networkFaultVariants.map(([form]) => form), ...storeFaultVariants].map(({ kind }) => kind),
  // It needs a Postgres with a disk of its own: ../standalone/region-loss-lagging.test.ts has one.
  'disk-full',
  // It needs DNS steering: see test/long/e2e/dns.
  'dns-fail',
  // They need backups: see test/long/e2e/backups.
  'bad-delete',
  'bad-deploy',
  'bad-backup',
  'backups-deleted',
])

describe('every fault in a healthy world', () => {
  let world: DockerWorld

  before(async () => {
    world = await acquireSharedWorld()
  })
  beforeEach(() => waitUntilHealthy(world))
  after(releaseSharedWorld)

  for (const example of allFaultExamples().filter(({ kind }) => !elsewhere.has(kind)))
    test(faultVariantName(example), async (context) => {
      await tryFault(world, example, context)
    })
})
