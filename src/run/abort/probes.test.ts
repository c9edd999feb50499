import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MockAgent } from 'undici'
import { simulate, topology } from '#test/fixtures/simulated-world.ts'
import { checkAwaitedProbe, isAlertActive } from './probes.ts'

const url = 'http://db1.us-east-1:9090'

function checkWithReply(status: number, body: string | object): Promise<string | null> {
  const { world } = simulate(topology, ['db1'])
  const tunnels = world.gateway.tunnels as MockAgent
  tunnels
    .get(url)
    .intercept({ path: /runtimeinfo/ })
    .reply(404, 'not found')
  tunnels.get(url).intercept({ path: '/api/v1/query?query=ALERTS' }).reply(status, body)
  return checkAwaitedProbe({ world, choose: (names) => names }, { prometheus: { url, query: 'ALERTS', above: 0 } })
}

void test('a query without a series is not met, and one above the threshold is', async () => {
  assert.match((await checkWithReply(200, { data: { result: [] } })) ?? '', /no value/)
  assert.equal(await checkWithReply(200, { data: { result: [{ value: [1, '1'] }] } }), null)
})

void test('a reply that can never meet the threshold is an error', async () => {
  await assert.rejects(checkWithReply(400, { error: 'parse error: unclosed left brace' }), /unclosed left brace/)
  await assert.rejects(checkWithReply(404, 'not found'), /the status was 404/)
  await assert.rejects(checkWithReply(200, '<html>'), /not a scalar or an instant vector/)
  await assert.rejects(checkWithReply(200, { data: { result: [{ values: [[1, '1']] }] } }), /instant vector/)
})

void test('an alert is not read while its server is still starting', async () => {
  const { world } = simulate(topology, ['db1'])
  const server = (world.gateway.tunnels as MockAgent).get(url)
  server.intercept({ path: /runtimeinfo/ }).reply(503, 'Service Unavailable')
  server.intercept({ path: /query/ }).reply(200, { data: { result: [{ value: [1, '1'] }] } })
  const probe = { prometheus: { url, query: 'ALERTS', above: 0 } }
  await assert.rejects(checkAwaitedProbe({ world, choose: (names) => names }, probe), /not ready/)
})

void test("an alert from before the server's restart is not active", async () => {
  const { world } = simulate(topology, ['db1'])
  const server = (world.gateway.tunnels as MockAgent).get(url)
  server.intercept({ path: /runtimeinfo/ }).reply(200, { data: { startTime: '1970-01-01T00:01:40Z' } })
  server.intercept({ path: /query/ }).reply(200, ({ path }) => {
    const query = new URL(path, url).searchParams.get('query')
    return { data: { result: query === 'ALERTS and timestamp(ALERTS) > 100' ? [] : [{ value: [1, '1'] }] } }
  })
  const probe = { prometheus: { url, query: 'ALERTS', above: 0 } }
  assert.equal(await isAlertActive({ world, choose: (names) => names }, probe), false)
})
