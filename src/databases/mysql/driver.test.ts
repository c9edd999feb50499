import assert from 'node:assert/strict'
import { createServer } from 'node:net'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { listen } from '#test/fixtures/drivers.ts'
import { loadUrl } from '#containers/client/create-driver.ts'
import { connectMysql } from './driver.ts'

void test('a server that greets with an error does not crash the client', async (context) => {
  // An ERR_Packet with the code 1040.
  const greeting = Buffer.from('\u0017\0\0\0\u00FF\u0010\u0004Too many connections', 'latin1')
  const server = createServer((socket) => socket.write(greeting))
  const url = loadUrl(`mysql://127.0.0.1:${await listen(context, server)}/app`)
  const link = connectMysql(url, url.hosts[0]!)
  await assert.rejects(link.open!(), /Too many connections/)
  link.close()
  await setImmediate()
})
