import assert from 'node:assert/strict'
import { test } from 'node:test'
import { standardLayout } from '#schema/topology/layout.ts'
import { a, b, c, na } from '#test/fixtures/layouts.ts'
import { peeringOf } from './peering.ts'
import { RouteTracker } from './route-tracker.ts'

const socket = (inode: number, state = '01', remote = '010200C0:1F90'): string =>
  `   3: 046433C6:8D6E ${remote} ${state} 00000000:00000000 00:00000000 00000000     0        0 ${inode} 1`

/** Starts with a route to region a. Returns a function that changes the kernel's tables. */
function track() {
  const tables = { route: '', tcp: '' }
  const tracker = new RouteTracker(peeringOf(standardLayout, na, [a, b, c]).peers, (table) => tables[table])
  const change = (device: string | null, ...sockets: readonly string[]) => {
    tables.route = `vx1-a\t0014FEA9\n${device ? `${device}\t010200C0\n` : ''}*\t010200C0\n`
    tables.tcp = sockets.join('\n')
    return tracker.update()
  }
  assert.deepEqual(change('vx1-a'), { from: null, to: a, brokenConnections: 0 })
  return Object.assign(change, { tracker })
}

test('only established connections to the service address count as broken', () => {
  const change = track()
  const sockets = [socket(1), socket(2), socket(3, '02'), socket(0, '06'), socket(4, '01', '0114FEA9:00B3')]
  assert.equal(change('vx1-a', ...sockets), null)
  assert.deepEqual(change('vx2-b', ...sockets), { from: a, to: b, brokenConnections: 2 })
})

test('a connection counts once, across a deletion, an addition and a later move', () => {
  const change = track()
  assert.deepEqual(change(null, socket(1)), { from: a, to: null, brokenConnections: 1 })
  assert.deepEqual(change('vx2-b', socket(1), socket(2)), { from: null, to: b, brokenConnections: 0 })
  assert.deepEqual(change('vx3-c', socket(1), socket(2), socket(3)), { from: b, to: c, brokenConnections: 2 })
})

test('a broken connection is outstanding until the client closes it', () => {
  const change = track()
  change('vx2-b', socket(1), socket(2))
  change('vx2-b', socket(2), socket(3))
  assert.equal(change.tracker.countStillOpen(), 1)
})
