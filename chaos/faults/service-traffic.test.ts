import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nominalTarget } from '#plan/runbook/role-targets.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { defaultTopology } from '#test/fixtures/reference-runbook.ts'
import { skipPauses } from '#test/fixtures/skip-pauses.ts'
import { sharedNetwork } from '#schema/world/shared-network.ts'
import { isolatedAreas } from '#chaos/affected-regions.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { injectFault, proveFault } from '#chaos/inject.ts'
import { faultOf } from '#chaos/library.ts'

const spec = (kind: string, target: string, options = {}, topology: Topology = plainTopology) =>
  nominalTarget(topology, parseFault({ id: 'x', kind, target, ...options }))

/** Every command in a pod prints `stdout`. Only the clients are on both networks. */
function worldWith(stdout: string, probes = 1) {
  const world = createFakeWorld(plainTopology)
  const hosts = plainTopology.regions.flatMap((site, index) => [
    { name: `db${index + 1}.${site}`, site, class: 'replication', addresses: [`198.18.0.${index + 1}`] },
    { name: `client.${site}`, site, class: 'app', addresses: [`10.0.0.1${index}`, `198.18.0.1${index}`] },
  ])
  world.wan.readSharedNetwork = async () => sharedNetwork.parse({ hosts, wanAddresses: ['10.0.0.99', '198.18.0.99'] })
  world.wan.filterCounters = async () => ({ probes, traffic: 0, dropped: probes })
  world.exec = async () => ({ exitCode: 0, stdout, stderr: '' })
  return world
}

void test('a site stands for its other containers, and only paths within a site get routes', async () => {
  const world = worldWith('')
  const { entry } = await injectFault(world, 'drill', spec('partition', 'db1 -> primary,db2', { port: 5432 }))
  assert.deepEqual(
    (await world.wan.linkChanges()).map(({ filter }) => filter),
    [{ from: ['198.18.0.1'], to: ['10.0.0.10', '198.18.0.10', '198.18.0.2'], port: 5432 }],
  )
  assert.deepEqual(entry.detail['detours'], [
    { pod: { site: 'us-east-1', service: 'pod-db1' }, address: '198.18.0.10', wan: '198.18.0.99' },
    { pod: { site: 'us-east-1', service: 'pod-client' }, address: '198.18.0.1', wan: '198.18.0.99' },
  ])
  assert.match(await proveFault(world, entry), /timed out/)
})

for (const [situation, world, fault] of [
  ['a handshake crosses the cut', worldWith('1000\n'), spec('partition', 'db1|db2')],
  ['the WAN sees no probe', worldWith('', 0), spec('partition', 'db1|db2')],
  ['a handshake is too fast', worldWith('1000\n'), spec('link-degrade', 'db1 -> db2', { delay: '50ms' })],
  ['no connection is closed', worldWith(''), spec('link-degrade', 'all', { reset: true })],
  ['a name still resolves', worldWith('198.18.0.1 db1'), spec('container-kill', 'db1', { 'remove-names': true })],
] as const)
  void test(`a fault is not proven if ${situation}`, async (context) => {
    skipPauses(context)
    await assert.rejects(
      injectFault(world, 'drill', fault).then(({ entry }) => proveFault(world, entry)),
      /did not affect a handshake|no connection of all was reset|could not remove the names/,
    )
  })

void test("cutting one port does not excuse the region's clients", () => {
  assert.deepEqual(isolatedAreas(plainTopology, spec('partition', 'region of primary', { port: 2380 })), [])
})

void test('forms that could have no effect are refused', () => {
  for (const [topology, kind, target, options, expected] of [
    [plainTopology, 'link-degrade', 'db1 <-> db1', { delay: '1s' }, /do not share a network namespace/],
    [plainTopology, 'link-degrade', 'db1 <-> db2', { jitter: 0.5 }, /expected a delay/],
    [plainTopology, 'partition', 'db1|db2', { class: 'app' }, /expected no class/],
    [plainTopology, 'late-dependency', 'db1 -> db1', {}, /do not share a network namespace/],
    [plainTopology, 'late-dependency', 'db1 -> primary', {}, /expected services on each side/],
    [defaultTopology, 'partition', 'app.a|postgres.a', {}, /sites and an optional class/],
    [defaultTopology, 'power-loss', 'region a', { 'remove-names': true }, /compose stack/],
  ] as const) {
    const errors = faultOf(topology, kind).validate?.(topology, spec(kind, target, options, topology))
    assert.match(errors?.[0]?.expected ?? '', expected)
  }
})
