import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseNetwork } from '#util/ipv4-address.ts'
import { parseLinuxRoutes, parseMacRoutes } from './routes.ts'

const expected = ['10.0.0.0/24', '10.0.0.0/8', '172.16.0.0/12'].map(parseNetwork)

test("reads every routing table of Linux, without the default route and a full-tunnel VPN's halves", () => {
  const trie = `Id 52:
  |-- 10.0.0.0
     /24 link UNICAST
     /8 universe UNICAST
Main:
  +-- 0.0.0.0/0 3 0 4
     |-- 0.0.0.0
        /1 universe UNICAST
        /0 universe UNICAST
     +-- 172.0.0.0/8 2 0 2
        |-- 172.16.0.0
           /12 universe UNICAST
`
  assert.deepEqual(parseLinuxRoutes(trie), expected)
})

test('reads the abbreviated routes of macOS', () => {
  const destinations = ['Destination', 'default', '0/1', '10/24', '10', '128.0/1', '172.16/12']
  const table = destinations.map((destination) => `${destination}   10.8.0.1   UGSc   utun3\n`).join('')
  assert.deepEqual(parseMacRoutes(table), expected)
})
