// Faults of the DNS servers in front of the reference stack.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { after, before, describe, test } from 'node:test'
import { healFault, injectFault } from '#chaos/inject.ts'
import { queryDns } from '#chaos/proof/network-probes.ts'
import type { FaultExample } from '#test/fixtures/fault-examples.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import type { Region } from '#schema/topology/sites.ts'
import { manualDrill } from '#schema/world/wan.ts'
import { b, c, na } from '#test/fixtures/layouts.ts'
import { faultVariantName } from '#test/rigs/fault-forms.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import { releaseSharedWorld, sharedWorldName } from '#test/rigs/take-world.ts'
import { tryFault } from '#test/rigs/try-fault.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { acquireFaultWorld } from '#test/rigs/fault-world.ts'

const variants: readonly (readonly [FaultExample, RegExp])[] = [
  [{ kind: 'dns-fail', options: { target: 'dns.a' } }, /^dns\.a returns SERVFAIL; resolver\.na returns /],
  [
    { kind: 'dns-fail', options: { target: 'dns.*', mode: 'silent' } },
    /dns\.c returns nothing; resolver\.na returns (nothing|SERVFAIL)/,
  ],
  [{ kind: 'dns-fail', options: { target: 'dns.a, dns.b', mode: 'stale' } }, /dns\.b returns NOERROR with/],
  [{ kind: 'dns-fail', options: { target: 'dns.*', mode: 'empty' } }, /dns\.c returns NODATA$/],
]

describe('DNS faults in a world', () => {
  let world: DockerWorld

  before(async () => {
    world = await acquireFaultWorld()
  })
  after(releaseSharedWorld)

  for (const [form, expected] of variants)
    test(`${faultVariantName(form)}: takes effect and heals`, async (context) => {
      assert.match(await tryFault(world, form, context), expected)
    })

  test('a resolver fails over to another DNS server', async () => {
    const spec = parseFault({ id: 'fails', kind: 'dns-fail', target: 'dns.a' })
    const { entry } = await injectFault(world, manualDrill, spec)
    const client = { site: na, service: 'client' } as const
    await eventually('a response for an uncached name', async () => {
      const unknown = `x${randomBytes(4).toString('hex')}.firedrill.test`
      return (await queryDns(world, client, 'resolver.na', unknown))?.code === 'NXDOMAIN'
    })
    await healFault(world, entry)
  })

  test('a stale DNS server keeps returning the old write region', async () => {
    const spec = parseFault({ id: 'stale', kind: 'dns-fail', target: 'dns.c', mode: 'stale' })
    const { entry } = await injectFault(world, manualDrill, spec)
    const resolvedOctet = async (region: Region): Promise<string | undefined> => {
      const asker = { site: region, service: 'app' } as const
      return (await queryDns(world, asker, `dns.${region}`, 'orders.firedrill.test'))?.address?.split('.')[3]
    }
    assert.deepEqual([await resolvedOctet(b), await resolvedOctet(c)], ['9', '9'])
    // The target is the standby with the most WAL.
    const { exitCode, stderr } = await firedrill('failover', '--world', sharedWorldName)
    assert.equal(exitCode, 0, stderr)
    const now = await eventually('dns.b to return the new region', async () => {
      const octet = await resolvedOctet(b)
      return octet !== undefined && octet !== '9' && octet
    })
    assert.equal(await resolvedOctet(c), '9')
    await healFault(world, entry)
    await eventually('dns.c to return the new region', async () => (await resolvedOctet(c)) === now)
  })
})
