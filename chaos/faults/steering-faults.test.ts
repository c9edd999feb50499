import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encode } from 'dns-packet'
import { parseFault } from '#chaos/fault-schema.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { healFault, injectFault, proveFault } from '../inject.ts'
import { faultOf } from '../library.ts'

const dnsWorld = () => createFakeWorld(referenceTopology.parse({ steering: 'dns' }))
const inject = async (world: FakeWorld, kind: string, options: object) =>
  (await injectFault(world, 'd', parseFault({ id: kind, kind, ...options }))).entry

function answerWith(world: FakeWorld, code: number, ...addresses: string[]): void {
  const dataSets = [{ name: 'orders', port: 80, home: 'a', regions: ['a'] }]
  const answers = addresses.map((data) => ({ type: 'A', name: 'orders.firedrill.test', data }) as const)
  world.onExec = (_, [program]) =>
    program === 'printenv'
      ? JSON.stringify({ hosts: {}, dataSets, healthUrl: null, timeoutMs: 1 })
      : encode({ type: 'response', flags: code, answers }).toString('hex')
}

for (const [mode, code, proof] of [
  ['servfail', 2, /dns\.a returns SERVFAIL/],
  ['empty', 0, /dns\.a returns NODATA/],
] as const)
  void test(`dns-fail with mode ${mode} is verified by real queries, not only by the reported status`, async () => {
    const world = dnsWorld()
    const entry = await inject(world, 'dns-fail', { target: 'dns.a', mode })
    answerWith(world, code)
    assert.match(await proveFault(world, entry), proof)
    answerWith(world, 0, '198.18.0.1')
    await assert.rejects(proveFault(world, entry), /returns NOERROR with 198\.18\.0\.1 although its failure mode is/)
  })

void test('a DNS server is healed once it returns an address, or if it does not run', async () => {
  const world = dnsWorld()
  const entry = await inject(world, 'dns-fail', { target: 'dns.a, dns.b', mode: 'silent' })
  answerWith(world, 0, '198.18.0.1')
  assert.equal(await faultOf({ stack: 'reference' }, 'dns-fail').isHealed(world, entry), null)
  world.setState('dns.b', 'exited')
  assert.equal(await healFault(world, entry), 'dns.a returns NOERROR with 198.18.0.1 again; dns.b is not running')
  answerWith(world, 0)
  assert.equal(await faultOf({ stack: 'reference' }, 'dns-fail').isHealed(world, entry), null)
})

void test('health-check-blind overlaps with dns-fail, and is healed separately', async () => {
  const world = dnsWorld()
  await inject(world, 'dns-fail', { target: 'dns.b', mode: 'stale' })
  const entry = await inject(world, 'health-check-blind', { target: 'dns.*' })
  assert.match(await proveFault(world, entry), /dns\.c reports that its health checks are blind$/)
  world.agents.of('dns.c').failures = []
  await assert.rejects(proveFault(world, entry), /dns\.c is not in failure mode blind/)
  await healFault(world, entry)
  assert.deepEqual(world.agents.of('dns.b').failures, ['stale'])
})
