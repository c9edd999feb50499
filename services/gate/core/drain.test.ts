import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { acceptWriteRegion, noAuthority } from './authority.ts'
import { acceptDrain, routeWrite } from './drain.ts'

const request = { dataSet: 'orders', epoch: 2, forwardTo: b, holdMs: 1000 }
const authorityAt = (epoch: number, region: Region) =>
  acceptWriteRegion(noAuthority(a), { dataSet: 'orders', epoch, region }, 0n, 3000).authority
const never = 0

test('writes are forwarded during a drain and for a grace period after the write region moves', () => {
  const drain = acceptDrain(authorityAt(1, a), request, 100)
  assert.ok(drain)
  assert.deepEqual(routeWrite(authorityAt(1, a), drain, never, 200), { kind: 'forward', to: 'b', untilMs: 1100 })
  assert.deepEqual(routeWrite(authorityAt(2, b), drain, 3200, 200), { kind: 'forward', to: 'b', untilMs: 3200 })
  assert.deepEqual(
    routeWrite(authorityAt(2, b), null, 3200, 200),
    { kind: 'forward', to: 'b', untilMs: 3200 },
    'drain cancelled',
  )
  assert.deepEqual(routeWrite(authorityAt(2, b), drain, 3200, 3200), { kind: 'elsewhere', primary: 'b' })
})

test('a later epoch ends the drain, whichever region it went to', () => {
  const drain = acceptDrain(authorityAt(1, a), request, 100)
  assert.equal(routeWrite(authorityAt(2, a), drain, never, 200).kind, 'open', 'the region itself got the next epoch')
  assert.deepEqual(routeWrite(authorityAt(3, c), drain, 3200, 200), { kind: 'forward', to: 'c', untilMs: 3200 })
})

test('writes are served locally again after a drain expires or is cancelled', () => {
  const drain = acceptDrain(authorityAt(1, a), request, 100)
  assert.equal(routeWrite(authorityAt(1, a), drain, never, 1100).kind, 'open', 'drain expired')
  assert.equal(routeWrite(authorityAt(1, a), null, never, 200).kind, 'open', 'drain cancelled')
})

test('a drain to the same region delays writes until the next epoch', () => {
  const drain = acceptDrain(authorityAt(1, a), { ...request, forwardTo: a }, 100)
  assert.deepEqual(routeWrite(authorityAt(1, a), drain, never, 200), { kind: 'hold', untilMs: 1100 })
  assert.equal(routeWrite(authorityAt(2, a), drain, never, 200).kind, 'open')
})

test('a drain for a stale epoch is refused', () => {
  assert.equal(acceptDrain(authorityAt(3, a), request, 0), null)
  assert.equal(acceptDrain(authorityAt(2, b), request, 0), null)
})
