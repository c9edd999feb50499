// What a look at a world takes for an answer of a store.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { test } from 'node:test'
import { Agent } from 'undici'
import { topology } from '#protocol/topology.ts'
import { a, ordersDataSet } from '#test/fixtures/layouts.ts'
import type { RunningWorld } from '../running-world.ts'
import { viewWorld } from './view-world.ts'

/** Every port of this world takes connections, and says this to whoever sends something. Nothing else answers. */
async function unreadyWith(answer: string): Promise<readonly string[] | undefined> {
  const open = new Set<Socket>()
  await using server = createServer((socket) => {
    open.add(socket)
    socket.on('error', () => {}).on('data', () => socket.end(answer))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const tunnels = new Agent({ connect: (_options, callback) => callback(new Error('nobody is there'), null) })
  const gateway = {
    connect: async () => connect((server.address() as AddressInfo).port, '127.0.0.1'),
    control: () => Promise.reject(new Error('nobody is there')),
    tunnels,
  }
  const view = await viewWorld({
    gateway,
    dataSet: ordersDataSet,
    topology: topology.parse({}),
    secrets: { control: 'x' },
  } as unknown as RunningWorld)
  for (const each of open) each.destroy()
  await tunnels.destroy()
  return view.unreadyStores[a]
}

void test('a Redis that takes connections is up only if it answers PING with PONG', async () => {
  assert.deepEqual(await unreadyWith('+PONG\r\n'), [])
  assert.deepEqual(await unreadyWith('-LOADING Redis is loading the dataset in memory\r\n'), ['redis'])
})

void test('no store is ready that takes connections and says nothing', async () => {
  assert.deepEqual(await unreadyWith(''), ['kafka', 'redis'])
})
