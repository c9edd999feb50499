// Injects, verifies and heals every variant of every network fault, and checks that each kind expires automatically.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { healFault, injectFault } from '#chaos/inject.ts'
import { handshakeTimes } from '#chaos/proof/network-probes.ts'
import { b } from '#test/fixtures/layouts.ts'
import { type LedgerEntry, manualDrill } from '#schema/world/wan.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { eventually } from '#test/rigs/rig.ts'
import { faultVariantName, networkFaultVariants } from '#test/rigs/fault-forms.ts'
import { acquireSharedWorld, releaseSharedWorld } from '#test/rigs/take-world.ts'
import { tryFault } from '#test/rigs/try-fault.ts'
import type { FaultExample } from '#test/fixtures/fault-examples.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { faultOf } from '#chaos/library.ts'

/** One example of each kind, plus a flapping link. */
const expiringFaults: readonly FaultExample[] = [
  { kind: 'partition', options: { target: 'region c' } },
  { kind: 'partition', options: { target: 'b -> c', flap: { down: '300ms', up: '300ms' } } },
  { kind: 'link-degrade', options: { target: 'b <-> c', delay: '300ms', loss: 0.2 } },
  { kind: 'fence-break', options: { target: 'fence device' } },
  { kind: 'health-check-blind', options: { target: 'glb.*' } },
]

describe('network faults in a world', () => {
  let world: DockerWorld

  before(async () => {
    world = await acquireSharedWorld()
  })
  after(releaseSharedWorld)

  for (const [form, expected] of networkFaultVariants)
    test(`${faultVariantName(form)}: takes effect and heals`, async (context) => {
      assert.match(await tryFault(world, form, context), expected)
    })

  test('every kind expires automatically if it is not healed', async (context) => {
    const expiries = expiringFaults.map(async ({ kind, options }, index) => {
      const spec = parseFault({ ...options, kind, id: 'left', for: '6s' })
      const handler = faultOf(world.topology, kind)
      // Bypass the ledger, so that the watchdog cannot heal the fault.
      const entry: LedgerEntry = {
        id: `test.${kind}-${index}`,
        drill: 'test',
        kind,
        target: spec.target,
        detail: handler.detail!(world.topology, spec),
        injectedNs: '0',
        expiresNs: '0',
      }
      await handler.inject(world, entry)
      assert.equal(await handler.isHealed(world, entry), null)
      const end = await eventually(`the end of ${faultVariantName({ kind, options })}`, () =>
        handler.isHealed(world, entry),
      )
      context.diagnostic(`${faultVariantName({ kind, options })}: ${end}`)
    })
    await Promise.all(expiries)
    assert.deepEqual(await world.wan.linkChanges(), [])
  })

  test('cutting one class blocks its TCP handshakes but not those of other classes', async () => {
    const spec = parseFault({ id: 'cut', kind: 'partition', target: 'b -> c', class: 'replication' })
    const { entry } = await injectFault(world, manualDrill, spec)
    const source = { site: b, service: 'postgres' } as const
    const times = async (host: string, port: number): Promise<number> =>
      (await handshakeTimes(world, { source, host, port, class: 'app' }, { count: 2, pauseMs: 10 })).length
    assert.deepEqual([await times('postgres.c', 9000), await times('gate.c', 9000)], [0, 2])
    await healFault(world, entry)
    assert.equal(await times('postgres.c', 9000), 2)
  })
})
