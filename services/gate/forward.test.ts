// Forwarded reads, tested against real HTTP servers.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test, type TestContext } from 'node:test'
import { forwardRead } from './forward.ts'

const id = '5f0c6f0e-8f0b-4c9e-9f53-0d1d8f1d8b11'
const order = JSON.stringify({
  id,
  customer: 'c',
  item: 'i',
  quantity: 1,
  region: 'a',
  epoch: 1,
  createdAt: '2026-01-01T00:00:00.000Z',
})

async function region(context: TestContext, answer: RequestListener): Promise<string> {
  const server = createServer(answer).listen(0, '127.0.0.1')
  context.after(() => {
    server.closeAllConnections()
    server.close()
  })
  await once(server, 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

const hangs: RequestListener = () => {}
const knows: RequestListener = (_request, response) => void response.end(order)
const doesNot: RequestListener = (_request, response) => void response.writeHead(404).end('{}')
const refuses: RequestListener = (_request, response) => void response.writeHead(503).end('{}')
/** Simulates a new connection over a high-latency link. */
const knowsLate: RequestListener = (request, response) => void setTimeout(() => knows(request, response as never), 500)

/** Returns the body on success, otherwise the status, or null if no region responded. */
async function read(context: TestContext, ...answers: readonly RequestListener[]): Promise<string | number | null> {
  const regions = await Promise.all(answers.map(async (answer) => region(context, answer)))
  const page = await forwardRead(regions, `/orders/${id}`, performance.now() + 1000)
  return page?.status === 200 ? String(page.body) : (page?.status ?? null)
}

void test('a region that hangs leaves time for a slow one', async (context) => {
  assert.equal(await read(context, hangs, knowsLate), order)
})

void test('the next region is queried after a 404 or a 503', async (context) => {
  assert.equal(await read(context, doesNot, knows), order)
  assert.equal(await read(context, refuses, knows), order)
})

void test('the result is 404 if no responding region has the order, and null if none responds', async (context) => {
  assert.equal(await read(context, hangs, doesNot), 404)
  assert.equal(await read(context, refuses, hangs), null)
})
