import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { containerFaultStatus } from '#schema/faults/fault-status.ts'
import { parseRunbook } from '#plan/runbook/validate.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { FakeHost, withRemoteHost } from '#test/fixtures/fake-host.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { monitorHosts } from './host-monitor.ts'

const topology = withRemoteHost(referenceTopology.parse({}))
const snapshot = { atNs: 20n, containers: null, wan: null, ledger: null, events: [] }

function monitorWithoutDocker() {
  const world = Object.assign(new FakeHost(), { isDockerDown: true }).attach(createFakeWorld(topology))
  return monitorHosts(world, { note: async () => 0n }, AbortSignal.abort())
}

void test('a loss is not verified while the uplink responds, nor healed while Docker is down', async () => {
  const hosts = monitorWithoutDocker()
  await assert.rejects(hosts.expectLoss('lab-2', 10n)(AbortSignal.abort(), () => {}))
  await hosts.heal('lab-2', () => {})
  assert.partialDeepStrictEqual(hosts.faults, [{ proof: 'none', healedNs: null }])
  assert.match(String(hosts.signal.reason), /lab-2 did not return/)
})

void test('a loss explains only later events on its own host', () => {
  const hosts = monitorWithoutDocker()
  hosts.expectLoss('lab-2', 10n)
  const kill = (name: string, atNs: bigint) => ({
    name,
    atNs,
    action: 'kill',
    signal: '9',
    betweenNs: [atNs, atNs] as const,
  })
  const events = [kill('app.a', 15n), kill('app.a', 5n), kill('app.b', 15n)]
  assert.deepEqual(hosts.withoutLosses({ ...snapshot, events }).events, events.slice(1))
})

void test('an unreachable container neither confirms nor ends a fault', () => {
  const containers = new Map([['app.a', { state: 'unreachable', networks: [] } as const]])
  assert.equal(
    containerFaultStatus([{ site: topology.home, service: 'app' }], 'dead', { ...snapshot, containers }),
    'unseen',
  )
})

void test('loses-host must name a host of the topology', async () => {
  const text = await readFile(new URL('../../../test/fixtures/host-loss.yaml', import.meta.url), 'utf8')
  const parse = (host: string) =>
    parseRunbook('book.yaml', text, {
      topology: { hosts: { a: host } },
      set: [],
      canApprove: true,
      allowExec: true,
    })
  parse('lab-2')
  assert.throws(() => parse('lab-3'), /no region runs on lab-2/)
})

/** Each reading of the clock advances it by 10 s. */
function monitor() {
  const [host, fake] = [new FakeHost(), createFakeWorld(topology)]
  fake.wanState.tickNs = 10_000_000_000n
  const world = host.attach(fake)
  return { host, world, hosts: monitorHosts(world, { note: () => world.wan.clockNs() }) }
}

void test('an outage between two polls is a loss, but one before the drill is not', async () => {
  const { host, world, hosts } = monitor()
  host.outage = { fromMs: -2000, toMs: 0 }
  await hosts.poll()
  assert.equal(hosts.signal.aborted, false)
  const fromNs = await world.wan.clockNs()
  host.outage = { fromMs: Number(fromNs) / 1e6, toMs: Number(fromNs) / 1e6 + 2000 }
  await hosts.poll()
  await hosts.poll()
  assert.deepEqual(
    hosts.faults.map(({ outside, firstNs }) => [outside, firstNs]),
    [[true, `${fromNs}`]],
  )
})

void test('the loss of Docker alone dates from its last listing', async () => {
  const { host, world, hosts } = monitor()
  await hosts.poll()
  const beforeNs = await world.wan.clockNs()
  await hosts.poll()
  const afterNs = await world.wan.clockNs()
  host.isDockerDown = true
  await hosts.poll()
  const firstNs = BigInt(hosts.faults[0]!.firstNs)
  assert.ok(beforeNs < firstNs && firstNs < afterNs)
})

for (const isExpected of [false, true])
  void test(`a host that returns ${isExpected ? 'after a script does not end' : 'unprompted ends'} its loss early`, async () => {
    const { host, world, hosts } = monitor()
    await hosts.poll()
    const verify = hosts.expectLoss('lab-2', await world.wan.clockNs())
    await world.exec({ site: null, service: 'wan' }, ['power-off'])
    await verify(hosts.signal, () => {})
    await hosts.poll()
    if (isExpected) hosts.allowReturn()
    Object.assign(host, { isSilent: false, isDockerDown: false })
    await hosts.poll()
    await hosts.heal('lab-2', () => {})
    await hosts.poll()
    assert.deepEqual(
      hosts.faults.map(({ endedNs }) => endedNs === null),
      [isExpected],
    )
  })
