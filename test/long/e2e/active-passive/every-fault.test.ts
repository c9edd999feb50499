// Every kind of fault in one healthy world, but for those that the files beside this one try in all their forms.
import { after, before, beforeEach, describe, test } from 'node:test'
import { everyExample } from '#chaos/fault-examples.ts'
import type { FaultKind } from '#protocol/faults.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { nameOfForm, networkForms, storeForms } from '#test/rigs/fault-forms.ts'
import { leaveWorld, takeWorld } from '#test/rigs/take-world.ts'
import { tryFault, untilHealthy } from '#test/rigs/try-fault.ts'

const elsewhere: ReadonlySet<FaultKind> = new Set([
  ...[...networkForms.map(([form]) => form), ...storeForms].map(({ kind }) => kind),
  // It needs a Postgres with a disk of its own: ../standalone/region-loss-lagging.test.ts has one.
  'disk-full',
  // They need backups: see test/long/e2e/backups.
  'bad-delete',
  'bad-deploy',
  'bad-backup',
  'backups-deleted',
])

describe('every fault in a healthy world', () => {
  let world: DockerWorld

  before(async () => {
    world = await takeWorld()
  })
  beforeEach(() => untilHealthy(world))
  after(leaveWorld)

  for (const example of everyExample().filter(({ kind }) => !elsewhere.has(kind)))
    test(nameOfForm(example), async (context) => {
      await tryFault(world, example, context)
    })
})
