// Tests the controller's API: authentication, validation and status codes.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { settingsOf } from '#test/fixtures/core-states.ts'
import { EventLog } from '#util/event-log.ts'
import { createLog } from '#util/log.ts'
import { monotonicMs } from '#util/clock.ts'
import { a } from '#test/fixtures/layouts.ts'
import { createServer, type ServerOptions } from './server.ts'

const settings = settingsOf()
const headers = { authorization: 'Bearer token-of-this-world' }

function serverThat(done: boolean): ReturnType<typeof createServer> {
  const events = new EventLog('controller', a, 'orders', createLog('test', 'silent'))
  events.add('suspect', undefined, `seen at ${monotonicMs()}`)
  events.add('promoted', 2, 'done', { region: 'b' })
  const controller: ServerOptions['controller'] = {
    status: () => ({
      region: a,
      incarnation: 'a1',
      epoch: null,
      holdsEpoch: false,
      etcd: { reachable: false, leader: null },
      suspects: [],
      agents: [],
      move: null,
    }),
    runCommand: async () =>
      Promise.resolve({
        outcome: done ? 'completed' : 'refused',
        epoch: 2,
        primary: a,
        reason: done ? 'steered' : 'a does not stream',
      }),
  }
  return createServer({ settings, token: 'token-of-this-world', controller, events })
}

suite("the controller's API", () => {
  test('a call without the token is refused', async () => {
    assert.equal((await serverThat(true).inject({ url: '/status' })).statusCode, 401)
  })

  test('GET /events returns the events from an index, and the next index', async () => {
    const reply = await serverThat(true).inject({ url: '/events?from=1', headers })
    const body = reply.json<{ next: number; events: { kind: string }[] }>()
    assert.equal(body.next, 2)
    assert.deepEqual(
      body.events.map((event) => event.kind),
      ['promoted'],
    )
  })

  for (const [path, payload, expected] of [
    ['/switchover', { dataSet: 'orders', to: 'b' }, /^field to: expected .*a, found "b"/],
    ['/switchover', { dataSet: 'invoices', to: 'a' }, /expected "orders", found "invoices"/],
    ['/failover', { dataSet: 'orders', to: 'd' }, /^field to: expected one of a, b, c, found "d"/],
    ['/failover', { to: 'b' }, /^field dataSet: /],
  ] as const)
    test(`400 for POST ${path} ${JSON.stringify(payload)}`, async () => {
      const reply = await serverThat(true).inject({ method: 'POST', url: path, headers, payload })
      assert.equal(reply.statusCode, 400)
      assert.match(reply.json<{ reason: string }>().reason, expected)
    })

  test('400 for invalid JSON and for a non-numeric index', async () => {
    const server = serverThat(true)
    const broken = { ...headers, 'content-type': 'application/json' }
    assert.equal(
      (await server.inject({ method: 'POST', url: '/failover', headers: broken, payload: '{' })).statusCode,
      400,
    )
    assert.equal((await server.inject({ url: '/events?from=x', headers })).statusCode, 400)
  })

  test('200 for a move that was done, 409 with the reason for one that was refused', async () => {
    const request = { method: 'POST', url: '/switchover', headers, payload: { dataSet: 'orders', to: a } } as const
    assert.equal((await serverThat(true).inject(request)).statusCode, 200)
    const refused = await serverThat(false).inject(request)
    assert.equal(refused.statusCode, 409)
    assert.equal(refused.json<{ reason: string }>().reason, 'a does not stream')
  })
})
