// The load balancer of eu, which prefers b, then a, then c, with real HAProxy and HTTP health checks.
import assert from 'node:assert/strict'
import { after, afterEach, before, it } from 'node:test'
import { request } from 'undici'
import { standardLayout, valueForSite } from '#schema/topology/layout.ts'
import { regionHosts } from '#services/shared/reference/host-numbers.ts'
import { lastOctet } from '#services/shared/site-addresses.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type Origins, regionHeader } from '#schema/steering/agent.ts'
import { a, b, c, eu } from '#test/fixtures/layouts.ts'
import { eventually } from '#test/rigs/rig.ts'
import { type FakeApp, type RigAgent, SteeringRig } from '#test/rigs/steering-rig.ts'

const { regions } = standardLayout
const fakes: Record<Region, FakeApp> = {}
const fake = (region: Region): FakeApp => valueForSite(fakes, region)
const setAll = (settings: Parameters<FakeApp['set']>[0]): Promise<unknown> =>
  Promise.all(regions.map((region) => fake(region).set(settings)))
let rig: SteeringRig
let glb: RigAgent
let authority: string

async function start(
  settings: object,
  origins: Partial<Origins> = {},
  unhealthy: readonly Region[] = [],
): Promise<void> {
  glb = await rig.startAgent({
    image: 'glb',
    site: eu,
    octet: 99,
    ports: [8080],
    steering: { mode: 'glb', ...settings },
    origins: { healthUrl: '/healthz', timeoutMs: 60_000, ...origins },
  })
  authority = await glb.container.at(8080)
  await untilUnhealthy(...unhealthy)
}

function untilUnhealthy(...expected: readonly Region[]): Promise<unknown> {
  return eventually(`exactly [${expected.join()}] are unhealthy`, async () => {
    return (
      Object.keys((await glb.status()).unhealthy)
        .toSorted()
        .join() === expected.join()
    )
  })
}

/** Returns the chosen region, followed by the status and outcome if the request failed. */
async function send(method: 'GET' | 'POST' = 'POST'): Promise<string> {
  const { statusCode, headers, body } = await request(`http://${authority}/orders`, { method })
  const { outcome } = (await body.json()) as { outcome?: string }
  const region = String(headers[regionHeader] ?? 'none')
  if (statusCode >= 500) return `${region} ${statusCode} ${outcome}`
  assert.equal(region, headers['x-region'])
  return region
}

/** Sends 100 requests. A weight change may leave round robin a few requests out of step. */
async function assertPercentages(expected: Readonly<Record<string, number>>): Promise<void> {
  const counts: Record<string, number> = {}
  for (let sent = 0; sent < 100; sent += 1) {
    const result = await send()
    counts[result] = (counts[result] ?? 0) + 1
  }
  assert.deepEqual(new Set(Object.keys(counts)), new Set(Object.keys(expected)))
  for (const [region, percent] of Object.entries(expected))
    assert.ok(Math.abs((counts[region] ?? 0) - percent) <= 2, JSON.stringify({ counts, expected }))
}

/** Leaves `count` requests in progress in the region, until its behavior changes. */
async function occupy(region: Region, count: number): Promise<readonly Promise<string>[]> {
  await fake(region).reset()
  await fake(region).set({ behaviour: 'hold' })
  const pending = Array.from({ length: count }, () => send())
  await eventually(`${count} requests in ${region}`, async () => (await fake(region).counts()).posts.length === count)
  return pending
}

const eventsOf = async (region: Region): Promise<readonly string[]> =>
  (await glb.events()).filter(({ detail }) => detail?.['region'] === region).map(({ kind }) => kind)

before(async () => {
  rig = await SteeringRig.open()
  await Promise.all(regions.map(async (region) => (fakes[region] = await rig.startFake(region))))
})
afterEach(async () => {
  await setAll({ healthy: true, behaviour: 'accept' })
  await glb.container.remove()
})
after(() => rig[Symbol.asyncDispose]())

void it('uses the nearest healthy region, records health changes, and fails open when it is blind', async () => {
  await start({})
  await assertPercentages({ b: 100 })
  await fake(b).pause()
  await untilUnhealthy(b)
  await assertPercentages({ a: 100 })
  await fake(b).unpause()
  await untilUnhealthy()
  assert.deepEqual(await eventsOf(b), ['region-down', 'region-up'])
  await glb.call('PUT', '/failures/blind', { expiresInMs: 60_000 })
  await untilUnhealthy(a, b, c)
  await assertPercentages({ b: 100 })
  await glb.call('DELETE', '/failures/blind')
  await untilUnhealthy()
})

void it('shifts and drains without losing a request in progress, and stays drained after a restart', async () => {
  await start({})
  await glb.setTraffic({ shifts: { [b]: { percent: 10 } } })
  await assertPercentages({ b: 90, a: 10 })
  await glb.setTraffic({ shifts: { [b]: { percent: 50, to: c } } })
  await assertPercentages({ b: 50, c: 50 })
  await glb.setTraffic({})
  const pending = await occupy(b, 1)
  await glb.setTraffic({ drained: [b] })
  await assertPercentages({ a: 100 })
  await fake(b).set({ behaviour: 'accept' })
  assert.deepEqual(await Promise.all(pending), [b])
  await glb.container.restart()
  authority = await glb.container.at(8080)
  await eventually('the agent', () => glb.status().catch(() => null))
  await untilUnhealthy()
  await assertPercentages({ a: 100 })
})

void it('keeps writes in a drained write region under the readiness feed', async () => {
  await setAll({ reads: true })
  await fake(b).set({ writes: true })
  await start({ 'eject-after': 5 }, { healthUrl: null })
  await glb.setTraffic({ drained: [b] })
  assert.deepEqual([await send('POST'), await send('GET')], [b, a])
})

void it('ejects a region that fails requests but passes its checks, keeps it as a last resort, and readmits it', async () => {
  await start({ 'eject-after': 3 })
  const refuse = async (count: number): Promise<void> => {
    await fake(b).set({ behaviour: 'refuse' })
    for (let sent = 0; sent < count; sent += 1) assert.equal(await send(), 'b 503 failed')
    await fake(b).set({ behaviour: 'accept' })
  }
  await refuse(2)
  await assertPercentages({ b: 100 })
  await refuse(3)
  await untilUnhealthy(b)
  await assertPercentages({ a: 100 })
  for (const region of [a, c]) await fake(region).set({ healthy: false })
  await untilUnhealthy(a, b, c)
  await assertPercentages({ b: 100 })
  await setAll({ healthy: true })
  await untilUnhealthy()
  await refuse(3)
  await untilUnhealthy(b)
  assert.deepEqual(await eventsOf(b), ['region-down', 'region-up', 'region-down'])
})

void it('holds down a region that has failed, but not one that resolves late', async () => {
  const hosts = { [a]: 'gate.a', [b]: 'late.invalid' }
  await start({ 'health-check': { 'hold-down': '1h' } }, { hosts }, [b])
  assert.equal(await send(), a)
  const entry = `${rig.net}.${lastOctet(standardLayout, b, regionHosts.gate)} late.invalid`
  await glb.container.exec(['sh', '-c', `echo ${entry} >> /etc/hosts`], 'root')
  await untilUnhealthy()
  assert.equal(await send(), b)
  await fake(b).set({ healthy: false })
  await untilUnhealthy(b)
  const logged = (await glb.container.log()).length
  await fake(b).set({ healthy: true })
  await eventually('enough passed checks', async () => (await glb.container.log()).includes('check.b/b is UP', logged))
  await assertPercentages({ a: 100 })
})

void it('names the region in its own errors', async () => {
  await start({}, { timeoutMs: 200 })
  await fake(b).set({ behaviour: 'hang' })
  assert.equal(await send(), 'b 504 unknown')
})
