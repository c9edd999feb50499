import assert from 'node:assert/strict'
import { Resolver } from 'node:dns/promises'
import { test } from 'node:test'
import { listenDns } from '../steering/dns/listener.ts'
import { failQuery } from './dns-sink.ts'

test('a lookup fails with SERVFAIL instead of timing out', async (context) => {
  const server = await listenDns('127.0.0.1', 0, failQuery)
  context.after(() => server.close())
  const resolver = new Resolver()
  resolver.setServers([`127.0.0.1:${server.port}`])
  await assert.rejects(resolver.resolve4('example.com'), { code: 'ESERVFAIL' })
})

test('ignores truncated messages and responses', () => {
  assert.equal(failQuery(Buffer.alloc(11)), null)
  assert.equal(failQuery(Buffer.alloc(12, 0x80)), null)
})
