import assert from 'node:assert/strict'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { connect } from 'node:net'
import { test, type TestContext } from 'node:test'
import { forwardingProbe } from '#schema/world/third-parties.ts'
import { listenDns } from '../steering/dns/listener.ts'
import { maskFor } from './host-names.ts'
import { ThirdParties } from './third-parties.ts'

const client = '127.0.0.1'

async function start(context: TestContext) {
  const forward = context.mock.fn(async (query: Buffer) => Buffer.from(query).fill(0x85, 2, 4))
  const parties = new ThirdParties({
    stackNames: ['db', 'mail.shop.example'],
    searchDomains: ['corp.example'],
    readMask: () => maskFor(['Tenant7Secret']),
    forward,
  })
  const server = await listenDns(client, 0, parties.answer)
  context.after(() => server.close())
  context.after(() => parties.heal('hang'))
  const resolver = new Resolver({ tries: 1 })
  resolver.setServers([`${client}:${server.port}`])
  const lookUp = (name: string, type = 'A') => resolver.resolve(name, type).then(String, ({ code }) => String(code))
  return { parties, forward, lookUp }
}

test('a third party does not exist, and a service that is down may return', async (context) => {
  const { lookUp, forward } = await start(context)
  const names = ['api.example', 'db', 'db.corp.example', 'mail.shop.example']
  assert.deepEqual(await Array.fromAsync(names, (name) => lookUp(name)), ['ENOTFOUND', ...Array(3).fill('ESERVFAIL')])
  assert.equal(forward.mock.callCount(), 0)
})

test('the probe for forwarding resolves, and is no third party', async (context) => {
  const { parties, lookUp } = await start(context)
  assert.equal(await lookUp(forwardingProbe.name), forwardingProbe.address)
  assert.deepEqual(parties.list(), [])
})

test('lists only third parties, each under one name', async (context) => {
  const { parties, lookUp } = await start(context)
  const others = ['db.corp.example', 'mail.shop.example', 'wpad', 'wpad.corp.example', '1.0.0.10.in-addr.arpa']
  const names = ['api.example.corp.example', 'API.example', 'api.example', 'billing.corp.example', 'db.cloud.example']
  for (const name of [...others, ...names, 'tenant7secret.hooks.example']) await lookUp(name)
  await lookUp('api.example', 'AAAA')
  assert.deepEqual(
    parties.list().map(({ host, count }) => `${host} ${count}`),
    ['api.example 2', 'billing.corp.example 1', 'db.cloud.example 1', '***.hooks.example 1'],
  )
})

test('a hang resolves only its hosts, for its callers, until it is healed', async (context) => {
  const { parties, lookUp } = await start(context)
  const lookUpAll = () => Array.fromAsync(['a.example', 'tenant7secret.hooks.example', 'db'], (name) => lookUp(name))
  const masked = await parties.hang('hang', { callers: [client], host: '***.hooks.example', except: [] })
  assert.deepEqual(await lookUpAll(), ['ENOTFOUND', masked.address, 'ESERVFAIL'])
  assert.equal(await lookUp('tenant7secret.hooks.example', 'AAAA'), 'ENODATA')
  const others = await parties.hang('hang', { callers: [client], except: ['***.hooks.example'] })
  assert.deepEqual(await lookUpAll(), [others.address, 'ENOTFOUND', 'ESERVFAIL'])
  assert.notEqual(others.address, masked.address)
  await parties.hang('hang', { callers: ['127.0.0.2'], except: [] })
  assert.deepEqual(await lookUpAll(), ['ENOTFOUND', 'ENOTFOUND', 'ESERVFAIL'])
})

test('a connection gets nothing but a reset, after the heal and on request', async (context) => {
  const { parties, lookUp } = await start(context)
  const { port } = await parties.hang('hang', { callers: [client], except: [] })
  const socket = connect(port, client).resume()
  await once(socket, 'connect')
  socket.write('GET / HTTP/1.0\r\n\r\n')
  // Each lookup lets the server handle its events.
  await lookUp('a.example')
  parties.closeConnections()
  parties.heal('hang')
  assert.equal(await lookUp('a.example'), 'ENOTFOUND')
  assert.equal(socket.readyState, 'open')
  parties.closeConnections()
  assert.equal((await once(socket, 'error'))[0].code, 'ECONNRESET')
  assert.equal(socket.bytesRead, 0)
})

test('forwards only the queries of an address with internet access, and does not list them', async (context) => {
  const { parties, lookUp } = await start(context)
  parties.online = [client]
  assert.equal(await lookUp('registry.example'), 'EREFUSED')
  parties.online = []
  assert.equal(await lookUp('a.example'), 'ENOTFOUND')
  assert.deepEqual(parties.list(), [{ address: client, host: 'a.example', count: 1 }])
})

test('ignores truncated messages and responses', async (context) => {
  const { parties } = await start(context)
  for (const message of [Buffer.alloc(11), Buffer.alloc(12, 0x80)])
    assert.equal(await parties.answer(message, 'udp', client), null)
})

test('hides a secret in a name, and a host that is one', () => {
  const mask = maskFor(['https://AbCdEfGhIj.hooks.example/path', 'private.corp.example', 'https://api.pay.example/v1'])
  const names = ['abcdefghij.hooks.example', 'private.corp.example', 'api.pay.example']
  assert.deepEqual(names.map(mask), ['***.hooks.example', '***', 'api.pay.example'])
})
