// Every network fault in every form, in a healthy world: injected, proven, healed, proven healed, and ended by itself when nobody heals.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { after, before, describe, test } from 'node:test'
import { FaultImpossible } from '#chaos/fault.ts'
import type { FaultExample } from '#chaos/fault-examples.ts'
import { healFault, injectFault } from '#chaos/inject.ts'
import { askDns, handshakeTimes } from '#chaos/proof/inside.ts'
import { handlerOf } from '#chaos/library.ts'
import type { Region } from '#protocol/sites.ts'
import { b, c, na } from '#test/fixtures/layouts.ts'
import { linkChanges, readLedger } from '#world/view/wan-calls.ts'
import { faultSpec } from '#protocol/faults.ts'
import { manualDrill, type LedgerEntry } from '#protocol/wan.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import { nameOfForm, networkForms } from '#test/rigs/fault-forms.ts'
import { leaveWorld, name, takeWorld } from '#test/rigs/take-world.ts'
import { tryFault } from '#test/rigs/try-fault.ts'

/** One of each kind, and what the WAN carries out in turns. */
const left: readonly FaultExample[] = [
  { kind: 'partition', words: { target: 'region c' } },
  { kind: 'partition', words: { target: 'b -> c', flap: { down: '300ms', up: '300ms' } } },
  { kind: 'link-degrade', words: { target: 'b <-> c', delay: '300ms', loss: 0.2 } },
  { kind: 'replication-lag', words: { target: 'region b' } },
  { kind: 'fence-break', words: { target: 'fence device' } },
  { kind: 'dns-fail', words: { target: 'dns.*' } },
]

async function order(...argv: readonly string[]): Promise<void> {
  const { exitCode, stderr } = await firedrill(...argv, '--world', name)
  assert.equal(exitCode, 0, `${argv.join(' ')}: ${stderr}`)
}

describe('network faults in a world', () => {
  let world: DockerWorld

  before(async () => {
    world = await takeWorld()
  })
  after(leaveWorld)

  for (const [form, expected] of networkForms)
    test(`${nameOfForm(form)}: takes effect, and goes`, async (context) => {
      assert.match(await tryFault(world, form, context), expected)
    })

  test('each ends by itself when nobody heals it', async (context) => {
    const endings = left.map(async ({ kind, words }, index) => {
      const spec = faultSpec.parse({ ...words, kind, id: 'left', for: '6s' })
      const handler = handlerOf(kind)
      // Not in the ledger, so the world's guard knows nothing of it.
      const entry: LedgerEntry = {
        id: `test.${kind}-${index}`,
        drill: 'test',
        kind,
        target: spec.target,
        detail: handler.detail(world.topology, spec),
        injectedNs: '0',
        expiresNs: '0',
      }
      await handler.inject(world, entry)
      assert.equal(await handler.isHealed(world, entry), null)
      const end = await eventually(`the end of ${nameOfForm({ kind, words })}`, () => handler.isHealed(world, entry))
      context.diagnostic(`${nameOfForm({ kind, words })}: ${end}`)
    })
    await Promise.all(endings)
    assert.deepEqual(await linkChanges(world), [])
  })

  test('a standby alone can lag: the primary is sent no WAL', async () => {
    const spec = faultSpec.parse({ id: 'lag', kind: 'replication-lag', target: 'region a' })
    await assert.rejects(injectFault(world, manualDrill, spec), FaultImpossible)
    assert.deepEqual(await readLedger(world), [])
  })

  test('a cut lets no handshake through, and a link of a class that was not cut does', async () => {
    const spec = faultSpec.parse({ id: 'cut', kind: 'partition', target: 'b -> c', class: 'postgres' })
    const { entry } = await injectFault(world, manualDrill, spec)
    const source = { site: b, service: 'app' } as const
    const times = async (host: string, port: number): Promise<number> =>
      (await handshakeTimes(world, { source, host, port, class: 'app' }, { count: 2, pauseMs: 10 })).length
    assert.deepEqual([await times('postgres.c', 9000), await times('gate.c', 9000)], [0, 2])
    await healFault(world, entry)
    assert.equal(await times('postgres.c', 9000), 2)
  })

  test('a resolver leaves a server that fails for another one', async () => {
    const spec = faultSpec.parse({ id: 'fails', kind: 'dns-fail', target: 'dns.a' })
    const { entry } = await injectFault(world, manualDrill, spec)
    const client = { site: na, service: 'client' } as const
    await eventually('an answer to a name that no cache knows', async () => {
      const unknown = `x${randomBytes(4).toString('hex')}.firedrill.test`
      return (await askDns(world, client, 'resolver.na', unknown))?.code === 'NXDOMAIN'
    })
    await healFault(world, entry)
  })

  test('a stale server goes on telling clients of the old write region', async () => {
    const spec = faultSpec.parse({ id: 'stale', kind: 'dns-fail', target: 'dns.c', mode: 'stale' })
    const { entry } = await injectFault(world, manualDrill, spec)
    const told = async (region: Region): Promise<string | undefined> => {
      const asker = { site: region, service: 'app' } as const
      return (await askDns(world, asker, `dns.${region}`, 'orders.firedrill.test'))?.address?.split('.')[3]
    }
    assert.deepEqual([await told(b), await told(c)], ['9', '9'])
    // To whichever standby has the most.
    await order('failover')
    const now = await eventually('word of the new region from dns.b', async () => {
      const octet = await told(b)
      return octet !== undefined && octet !== '9' && octet
    })
    assert.equal(await told(c), '9')
    await healFault(world, entry)
    await eventually('word of the new region from dns.c', async () => (await told(c)) === now)
  })
})
