// Runs every client population against real unbound instances and the real DNS servers.
import assert from 'node:assert/strict'
import { after, afterEach, before, describe, it } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import { loadStatus, operation, type Operation } from '#schema/load/operation.ts'
import { lastOctet, siteHosts } from '#services/shared/site-addresses.ts'
import { ports, type Site } from '#schema/topology/sites.ts'
import { type Population, populationNames } from '#schema/steering/settings.ts'
import { monotonicNs } from '#util/clock.ts'
import { createKeepAlivePool, sendHttpRequest } from '#util/http.ts'
import { a, b, c, eu, na } from '#test/fixtures/layouts.ts'
import { eventually } from '#test/rigs/rig.ts'
import { controlToken, type FakeApp, type RigAgent, SteeringRig } from '#test/rigs/steering-rig.ts'

const groups = 20
const steering = {
  mode: 'dns',
  ttl: '2s',
  'min-ttl': '4m',
  'negative-ttl': '1h',
  'health-check': { timeout: '10s' },
  populations: {
    obedient: 20,
    'min-ttl': 16,
    'serve-stale': 16,
    'keep-alive': 16,
    'resolve-once': 16,
    'public-resolver': 16,
  },
}
const shared = { steering, healthUrl: '/healthz' }
const pool = createKeepAlivePool()

let rig: SteeringRig
let apps: FakeApp[]
let servers: RigAgent[]
let resolver: RigAgent
let authority: string
let history: Operation[] = []

async function callClient(method: 'GET' | 'POST' | 'DELETE', path: string, body?: object): Promise<string> {
  const response = await sendHttpRequest(pool, { method, authority, path, body, token: controlToken }, 20_000)
  assert.equal(response.status, 200, response.body)
  return response.body
}

/** For each group, the result of its latest operation, such as `ok a`. */
function statesOf(population: Population): string[] {
  const latest = new Map(history.filter((sent) => sent.population === population).map((sent) => [sent.group, sent]))
  return Array.from(latest.values(), ({ outcome, region, reason }) => `${outcome} ${region ?? reason}`)
}

async function fetchUntil(description: string, condition: () => boolean): Promise<void> {
  await eventually(description, async () => {
    const lines = (await callClient('GET', `/operations?from=${history.length}`)).split('\n').slice(0, -1)
    history.push(...lines.map((line) => operation.parse(JSON.parse(line))))
    return condition()
  })
}

const count = (population: Population, state: string) =>
  statesOf(population).filter((candidate) => candidate === state).length
const allReach = (population: Population, state: string) =>
  fetchUntil(`${population} to be "${state}"`, () => count(population, state) === groups)
const failuresOf = (...populations: Population[]) =>
  history.filter(({ outcome, population }) => outcome !== 'ok' && populations.includes(population!))
const onServers = (...call: Parameters<RigAgent['call']>) => Promise.all(servers.map((server) => server.call(...call)))

/** Also asserts that the plan inherits nothing from the previous one. */
async function startPlan(): Promise<void> {
  const load = { seed: 1, rate: 80, reads: 0, durationMs: 300_000, timeoutMs: 20_000 }
  await callClient('POST', '/load', { ...load, drill: 'populations', startNs: String(monotonicNs()) })
  history = []
  for (const name of populationNames) await allReach(name, name === 'public-resolver' ? 'ok b' : 'ok a')
  assert.deepEqual(failuresOf(...populationNames), [])
}

function startAgent(service: 'dns' | 'resolver', site: Site): Promise<RigAgent> {
  const octet = lastOctet(standardLayout, site, siteHosts.steering)
  const command = ['node', `src/containers/steering/${service}/main.cjs`]
  return rig.startAgent({ ...shared, image: service === 'dns' ? 'node' : service, site, octet, command, ports: [] })
}

void describe('client populations', () => {
  before(async () => {
    rig = await SteeringRig.open()
    apps = await Promise.all([a, b, c].map((region) => rig.startFake(region)))
    servers = await Promise.all([a, b, c].map((region) => startAgent('dns', region)))
    for (const server of servers)
      await eventually('a ready server', async () => (await server.status()).problems.length === 0)
    resolver = await startAgent('resolver', na)
    await startAgent('resolver', eu)
    authority = await (await rig.startClient({ ...shared, site: na })).at(ports.control)
    await eventually('the client', () => callClient('GET', '/load').catch(() => null))
  })
  afterEach(() =>
    eventually(
      'the end of the load',
      async () => !loadStatus.parse(JSON.parse(await callClient('DELETE', '/load'))).running,
    ),
  )
  after(async () => rig?.[Symbol.asyncDispose]())

  void it('the resolver reports the answer that dig receives', async () => {
    await eventually('a route to a', async () => (await resolver.status()).routes['orders']?.writes[a] === 1)
    const { output } = await resolver.container.exec(['dig', '+short', 'orders.firedrill.test'])
    assert.equal((await resolver.status()).routes['orders']?.detail.split(',')[0], `A ${output.trim()}`)
  })

  void it('serve-stale, keep-alive and resolve-once survive the failure of all DNS servers', async () => {
    await startPlan()
    await onServers('PUT', '/failures/servfail', { expiresInMs: 300_000 })
    await allReach('obedient', 'failed not sent: no address: ESERVFAIL')
    await onServers('DELETE', '/failures/servfail')
    assert.deepEqual(failuresOf('serve-stale', 'keep-alive', 'resolve-once'), [])
  })

  void it('an empty answer stays cached after the record is back', async () => {
    const empty = 'failed not sent: no address: ENODATA'
    await startPlan()
    await onServers('PUT', '/failures/empty', { expiresInMs: 300_000 })
    await allReach('obedient', empty)
    await onServers('DELETE', '/failures/empty')
    const { length } = history
    await fetchUntil('the operations of several TTLs', () => history.length > length + 600)
    assert.equal(count('obedient', empty), groups)
  })

  void it('a drain moves only the clients that look the name up again', async () => {
    await startPlan()
    await Promise.all(servers.map((server) => server.setTraffic({ drained: [a] })))
    await allReach('obedient', 'ok b')
    await allReach('serve-stale', 'ok b')
    await fetchUntil('the first min-ttl group to move', () => count('min-ttl', 'ok b') > 0)
    assert.ok(count('min-ttl', 'ok a') > groups / 2)
    assert.deepEqual([count('keep-alive', 'ok a'), count('resolve-once', 'ok a')], [groups, groups])

    await servers[0]!.container.kill()
    await apps[0]!.kill()
    await allReach('keep-alive', 'ok b')
    await allReach('resolve-once', 'failed a')
    assert.deepEqual(failuresOf('obedient', 'serve-stale', 'public-resolver'), [])
  })
})
