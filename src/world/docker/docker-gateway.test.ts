import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { afterEach, mock, test } from 'node:test'
import { z } from 'zod'
import { GatewayFailed } from '#util/errors.ts'
import { DockerGateway } from './docker-gateway.ts'
import http from 'node:http'

let close = (): void => {}
afterEach(() => close())

async function gatewayTo(
  answer: http.RequestListener,
  onConnect: (request: http.IncomingMessage, tunnel: Duplex) => void = () => {},
): Promise<DockerGateway> {
  const server = http.createServer(answer).on('connect', onConnect).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const gateway = new DockerGateway({ host: '127.0.0.1', port, token: 'x', controlToken: 'x' })
  close = () => {
    gateway.close()
    server.closeAllConnections()
    server.close()
  }
  return gateway
}

const call = { method: 'GET', path: '/clock', reply: z.object({ at: z.string() }), timeoutMs: 5000 } as const
const failsWith = (expected: RegExp) => (error: unknown) =>
  error instanceof GatewayFailed && expected.test(error.message)

test('an unanswered call times out', async () => {
  const gateway = await gatewayTo(() => {})
  await assert.rejects(gateway.wan({ ...call, timeoutMs: 50 }), failsWith(/^GET wan\/clock: no response within 50 ms$/))
})

test('a connection error names the request', async () => {
  const gateway = await gatewayTo((request) => request.socket.destroy())
  await assert.rejects(gateway.wan(call), failsWith(/^GET wan\/clock: other side closed$/))
})

test('a response that does not match the schema is reported', async () => {
  const gateway = await gatewayTo((_request, response) => response.end('{"at":1}'))
  await assert.rejects(gateway.wan(call), failsWith(/^GET wan\/clock: unexpected response \{"at":1\} \(at: .*\)$/))
})

test('finds the new port of a restarted gateway without retrying the failed call', async () => {
  let requestCount = 0
  const server = http.createServer((_request, response) => {
    requestCount += 1
    response.end('{"at":"now"}')
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const gone = http.createServer().listen(0, '127.0.0.1')
  await once(gone, 'listening')
  const before = (gone.address() as AddressInfo).port
  await new Promise((resolve) => gone.close(resolve))
  const address = { host: '127.0.0.1', port: before, token: 'x', controlToken: 'x' }
  const gateway = new DockerGateway({ ...address, findPort: () => Promise.resolve(port) })
  close = () => {
    gateway.close()
    server.closeAllConnections()
    server.close()
  }
  await assert.rejects(gateway.wan(call), GatewayFailed)
  assert.equal(requestCount, 0)
  assert.deepEqual(await gateway.wan(call), { at: 'now' })
})

test('does not send the token to the old port once none is published', async () => {
  const gateway = await gatewayTo((request) => request.socket.destroy())
  const { port } = gateway.address
  let received = 0
  const listener = http.createServer(() => (received += 1)).on('connect', () => (received += 1))
  const dead = new DockerGateway({ ...gateway.address, findPort: () => Promise.resolve(null) })
  await assert.rejects(dead.wan(call), failsWith(/other side closed/))
  close()
  listener.listen(port, '127.0.0.1')
  await once(listener, 'listening')
  close = () => {
    dead.close()
    listener.close()
  }
  await assert.rejects(dead.wan(call), failsWith(/the WAN currently has no published port/))
  await assert.rejects(dead.connect('app.a', 1), failsWith(/the WAN currently has no published port/))
  assert.equal(received, 0)
})

test("a call's timeout includes opening the tunnel", async () => {
  const gateway = await gatewayTo(() => {})
  const opened = mock.method(gateway, 'connect', () => new Promise(() => {}))
  const late = failsWith(/^GET postgres\.a\/clock: no response within 50 ms$/)
  await assert.rejects(gateway.control('postgres.a', { ...call, timeoutMs: 50 }), late)
  assert.equal(opened.mock.callCount(), 1)
})

test('opening a tunnel times out', async () => {
  const gateway = await gatewayTo(() => {})
  await assert.rejects(gateway.connect('app.a', 1, 50), failsWith(/^the gateway did not reach app\.a:1 within 50 ms$/))
})

test('closes the tunnel if the client disconnects while it is opening', { timeout: 5000 }, async () => {
  const tunnelRequested = Promise.withResolvers<Duplex>()
  const gateway = await gatewayTo(
    () => {},
    (_request, tunnel) => tunnelRequested.resolve(tunnel),
  )
  const forward = await gateway.forward('app.a', 1)
  const near = connect(forward.port, '127.0.0.1')
  const tunnel = await tunnelRequested.promise
  near.destroy()
  await forward.close()
  const ended = once(tunnel.resume(), 'end')
  tunnel.write('HTTP/1.1 200 OK\r\n\r\n')
  await ended
})
