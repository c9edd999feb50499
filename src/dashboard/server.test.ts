import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StateBroadcaster } from './live.ts'
import { createDashboardServer, type ServerDependencies } from './server.ts'
import type { WorldPoller } from './world-poller.ts'

void test('every response has the security and no-store headers, including errors and the live stream', async () => {
  const host = 'localhost:7'
  const parts = {
    credentials: () => ({ port: 7, token: 'secret' }),
    poller: { addViewer: () => undefined, observed: { world: 'w' } } as Partial<WorldPoller>,
    live: { add: (page) => page.end() } as Partial<StateBroadcaster>,
  } as Partial<ServerDependencies> as ServerDependencies
  await using server = await createDashboardServer(parts)
  for (const [url, authorization, status] of [
    ['/', '', 200],
    ['/api/offers', '', 403],
    ['/nowhere', 'Bearer secret', 404],
    ['/api/live', 'Bearer secret', 200],
  ] as const) {
    const { statusCode, headers } = await server.inject({ url, headers: { host, authorization } })
    assert.equal(statusCode, status, url)
    assert.match(String(headers['content-security-policy']), /default-src 'none'.*frame-ancestors 'none'/, url)
    assert.doesNotMatch(String(headers['content-security-policy']), /unsafe/, url)
    assert.equal(headers['x-frame-options'], 'DENY', url)
    assert.equal(headers['x-content-type-options'], 'nosniff', url)
    assert.equal(headers['referrer-policy'], 'no-referrer', url)
    assert.equal(headers['cross-origin-resource-policy'], 'same-origin', url)
    assert.equal(headers['cross-origin-opener-policy'], 'same-origin', url)
    assert.equal(headers['cache-control'], 'no-store', url)
  }
})

test('without a game day, nothing is offered and a step is refused with the way to start one', async () => {
  const parts = { credentials: () => ({ port: 7, token: 'secret' }), poller: { observed: { world: 'no-game-day' } } }
  await using server = await createDashboardServer(parts as ServerDependencies)
  const headers = { host: 'localhost:7', origin: 'http://localhost:7', authorization: 'Bearer secret' }
  const send = (body: object) => server.inject({ method: 'POST', url: '/api/steps', headers, body })
  assert.deepEqual((await server.inject({ url: '/api/offers?subject=db.a', headers })).json(), { offers: [] })
  assert.equal((await send({ step: 'finish' })).statusCode, 400)
  const refused = await send({ id: '1', step: 'finish' })
  assert.equal(refused.statusCode, 409)
  assert.match(refused.body, /firedrill gameday/)
})
