import assert from 'node:assert/strict'
import { test } from 'node:test'
import { topologyFromOptions } from '#cli/options/topology-options.ts'
import type { ContainerFacts, Target } from '#schema/topology/service.ts'
import type { LinksReply } from '#schema/world/wan.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a, b, eu, na } from '#test/fixtures/layouts.ts'
import { multiWriterTopology } from '#test/fixtures/multi-writer.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { dataSetsOf } from '#extensions/registry.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { listServices } from '#world/registry.ts'
import { ClientHistory } from './client-history.ts'
import { composeState } from './compose-state.ts'
import { emptyObservations } from './observed.ts'
import { readServiceFlows } from './service-traffic.ts'
import '#cli/register.ts'

test('a killed primary and its region are not shown as primary, even before the next role probe', () => {
  const observed = emptyObservations('w', plainTopology)
  const member = { site: plainTopology.home, service: 'db1' }
  observed.members = [{ ...member, role: 'primary' }]
  const rolesIf = (state: ContainerFacts['state']) => {
    observed.containers = [{ ...member, state } as ContainerFacts]
    const { services, regions } = composeState(observed, 0)
    return [services.find(({ label }) => label === 'db1')?.role, regions[0]?.role]
  }
  assert.deepEqual(rolesIf('running'), ['primary', 'primary'])
  assert.deepEqual(rolesIf('exited'), [null, 'down'])
})

test('a region that has lost power is down, from the injection until the heal', () => {
  const { topology } = createFakeWorld()
  const observed = emptyObservations('w', topology)
  const failures = () =>
    composeState(observed, 0)
      .regions.map(({ failure }) => failure)
      .slice(0, 2)
  const entry = {
    id: 'd.x',
    drill: 'd',
    kind: 'power-loss',
    target: `region ${a}`,
    detail: {},
    injectedNs: '0',
    expiresNs: '0',
  }
  observed.ledger = { entries: [entry], past: [] }
  assert.deepEqual(failures(), ['down', null])

  observed.ledger = { entries: [{ ...entry, healing: true }], past: [] }
  assert.deepEqual(failures(), [null, null])
  observed.containers = listServices(topology).map(
    ({ site, service }) => ({ site, service, state: 'exited' }) as ContainerFacts,
  )
  assert.deepEqual(failures(), ['down', 'down'])
})

test('a region is cut off if all its links are, and drained according to the latest overrides', () => {
  const observed = emptyObservations('w', multiWriterTopology)
  const agent = createFakeWorld().agents.of('glb.na')
  observed.steering[na] = { ...agent, traffic: { version: '2', shifts: {}, drained: [b] } }
  observed.steering[eu] = { ...agent, traffic: { version: '1', shifts: {}, drained: [a] } }
  observed.links = { effective: [], fenced: [a], layers: [] } as unknown as LinksReply
  assert.partialDeepStrictEqual(composeState(observed, 0).regions, [
    { name: a, failure: 'cut off', isDrained: false },
    { name: b, failure: null, isDrained: true },
  ])
})

test('steered clients use the link of their route, and a cut is shown in one or both directions', () => {
  const observed = emptyObservations('w', multiWriterTopology)
  const routes = { [dataSetsOf(multiWriterTopology)[0].name]: { writes: { [b]: 1 }, reads: {}, detail: '' } }
  observed.steering[na] = { ...createFakeWorld().agents.of('glb.na'), routes }
  const labelOf = (link: string) => composeState(observed, 0).links.find(({ id }) => id === link)?.label
  assert.deepEqual(['na <-> a', 'na <-> b'].map(labelOf), ['', 'writes'])
  for (const up of [true, false]) {
    const effective = [
      { from: a, to: b, up },
      { from: b, to: a, up: false },
    ]
    observed.links = { effective, fenced: [], layers: [] } as unknown as LinksReply
    assert.deepEqual(['a <-> b', 'a <-> c'].map(labelOf), [up ? 'partly cut' : 'cut', ''])
  }
})

test('faults have the IDs of heal steps, and those of earlier drills are not marked', () => {
  const observed = {
    ...emptyObservations('w', multiWriterTopology),
    clients: new ClientHistory('d'),
    clockOffsetMs: 50,
  }
  const entry = {
    id: 'd.cut',
    drill: 'd',
    kind: 'partition',
    target: 'a|b',
    detail: {},
    injectedNs: '1000000',
    expiresNs: '0',
  }
  const past = [entry, { ...entry, drill: 'earlier' }].map((healed) => ({ entry: healed, goneNs: '3000000' }))
  observed.ledger = { entries: [entry], past }
  const common = { id: 'cut', title: 'the link from a to b was cut off', sinceMs: 51 }
  assert.deepEqual(composeState(observed, 0).faults, [
    { ...common, state: 'healed', touches: [], endedMs: 53 },
    { ...common, state: 'active', touches: ['a <-> b'], endedMs: null },
  ])
})

test('an unreachable host is a warning', () => {
  const swarm = { hosts: [{ name: 'lab', nodeId: 'n', sites: [plainTopology.home] }], underlayMtu: 1500, mtu: 1450 }
  const observed = { ...emptyObservations('w', { ...plainTopology, swarm }), hostEstimates: {} }
  assert.match(composeState(observed, 0).warnings.join(), /^Host lab is unreachable/)
})

test("the traffic includes a link that has fallen silent, but not firedrill's probes", async () => {
  const topology = await topologyFromOptions({ topology: 'examples/apps/node-postgres/topology.yaml', set: [] })
  const sent = (callee: string, total: number) => `connections,${callee},1 messages,${callee},${total}`
  const lines: Record<string, (total: number) => string> = {
    'pod-client': (total) => `traffic 10.0.0.1 ${sent('10.0.0.2,6,80', total)} ${sent('10.0.0.3,6,5432', total)}`,
    'pod-app': () => `traffic 10.0.0.2 ${sent('10.0.0.3,6,5432', 70)}`,
    'pod-db': () => `traffic 10.0.0.3 ${sent('10.0.0.1,6,9000', 1)} connections,10.0.0.2,6,80,1`,
  }
  const logs = async ({ service }: Target) => [100, 120, 140].map(lines[service]!).join('\n')
  assert.deepEqual(await readServiceFlows({ topology, logs } as unknown as RunningWorld), [
    { from: 'app.local', to: 'db.local', messagesPerSecond: 0 },
    { from: 'client.local', to: 'app.local', messagesPerSecond: 20 },
  ])
})
