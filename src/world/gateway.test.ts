import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { test } from 'node:test'
import { createKeepAlivePool } from '#util/http.ts'
import { listen } from '#test/fixtures/drivers.ts'
import { sendViaGateway } from './gateway.ts'

void test('only a control API may send a large response', async (context) => {
  const body = Buffer.alloc(9 * 2 ** 20)
  const server = createServer((_, response) => response.end(body))
  const authority = `127.0.0.1:${await listen(context, server)}`
  const request = { name: 'app.a', method: 'GET', authority, path: '/', timeoutMs: 60_000 } as const
  const pool = createKeepAlivePool()
  await assert.rejects(sendViaGateway(pool, request), { name: 'GatewayFailed', message: 'app.a: response too large' })
  assert.equal((await sendViaGateway(pool, { ...request, token: 'control' })).body.length, body.length)
})
