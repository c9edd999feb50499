import assert from 'node:assert/strict'
import { test } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import { a, b, c, na } from '#test/fixtures/layouts.ts'
import { serviceLevel, sessionProblems } from './bird-config.ts'
import { peeringOf } from './peering.ts'

test('a router is down only if it can serve no data set', () => {
  assert.equal(serviceLevel([['down', 'healthy'], []]), 'healthy')
  assert.equal(serviceLevel([['down', 'degraded']]), 'degraded')
  assert.equal(serviceLevel([['healthy'], ['down']]), 'degraded')
  assert.equal(serviceLevel([['down', 'down'], []]), 'down')
})

test('a session is a problem until BGP is established and BFD, if enabled, is up', () => {
  const output = `Name       Proto      Table      State  Since         Info
peer_a     BGP        ---        up     01:27:48.794  Established
peer_b     BGP        ---        up     2026-12-28    Established
peer_c     BGP        ---        start  01:27:48.922  Active        Socket: Connection refused
IP address                Interface  State      Since         Interval  Timeout
169.254.36.2              vx2-b      Init       01:27:48.041    0.100    0.300
169.254.20.1              vx1-a      Up         01:27:47.986    0.100    0.300`
  const peering = peeringOf(standardLayout, na, [a, b, c])
  const bgp = 'the BGP session with router.c is down (Active Socket: Connection refused)'
  assert.deepEqual(sessionProblems(peering, true, output), ['the BFD session with router.b is down', bgp])
  assert.deepEqual(sessionProblems(peering, false, output), [bgp])
})
