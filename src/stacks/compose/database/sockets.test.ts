import assert from 'node:assert/strict'
import { test } from 'node:test'
import { countHeld, countSpare, findDiscarding, findPooled, parseSockets } from './sockets.ts'

const sockets =
  parseSockets(`ESTAB 0      38     198.18.0.2:4001 198.18.0.3:5432 ino:71 sk:1 cubic lastsnd:900 lastrcv:9000
ESTAB 0      0      198.18.0.2:4002 198.18.0.3:5432 ino:72 sk:1 cubic lastsnd:8000 lastrcv:9000
ESTAB 0      0      [::ffff:198.18.0.2]:4003 [::ffff:198.18.0.3]:5432 ino:73 sk:1 cubic lastsnd:9004 lastrcv:9000
ESTAB 0      12     198.18.0.2:4004 198.18.0.4:5432 ino:74 sk:1 cubic
SYN-SENT 0   1      198.18.0.2:4005 198.18.0.3:5432 ino:75 sk:1 cubic
`).map((socket) => ({ ...socket, service: socket.inode === '71' ? 'worker' : 'web' }))
const old = sockets.slice(0, 3)

void test('an old connection hangs if it waits for an acknowledgement or a reply', () => {
  assert.partialDeepStrictEqual(countHeld('new-address', old, sockets, 3000), {
    hung: 2,
    active: 0,
    idle: 1,
    connecting: 1,
  })
  assert.partialDeepStrictEqual(countHeld('silent', old, sockets.slice(3), 3000), {
    hung: 0,
    active: 0,
    idle: 0,
    connecting: 0,
  })
})

void test('each broken connection has an owner', () => {
  const owners = countHeld('silent', old, sockets, 3000).owners?.map(({ service, state }) => `${service} ${state}`)
  assert.deepEqual(owners, ['worker hung', 'web hung', 'web idle'])
})

void test('a read-only connection is active if it was used after the database was back', () => {
  assert.partialDeepStrictEqual(countHeld('read-only', old, sockets, 3000), {
    hung: 0,
    active: 1,
    idle: 2,
    connecting: 0,
  })
})

void test("a request's own connection does not show that the pool is used", () => {
  const { pooled, used } = findPooled(old, sockets)
  assert.deepEqual([pooled.length, used], [3, 1])
  assert.deepEqual(findPooled(old, sockets.slice(1)), { pooled: pooled.slice(1), used: 0 })
  assert.deepEqual(findDiscarding(pooled, sockets.slice(1)), ['worker'])
})

void test('a connection is spare if it is in the pool and the server has answered it', () => {
  const atServer = parseSockets(`ESTAB 0 0 db:5432 app:4001 ino:1 lastsnd:40 lastrcv:44
ESTAB 0 0 db:5432 app:4002 ino:2 lastsnd:40
ESTAB 0 0 db:5432 canary:4009 ino:3 lastsnd:40 lastrcv:44`)
  assert.equal(countSpare(atServer, [4001, 4002]), 1)
})
