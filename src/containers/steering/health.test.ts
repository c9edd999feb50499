import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseReadiness } from '#schema/steering/readiness.ts'
import { loadSteeringConfig } from '#util/config.ts'
import { a, b, c, na } from '#test/fixtures/layouts.ts'
import { steeringVariables } from '#test/rigs/steering-rig.ts'
import { HealthMonitor } from './health.ts'

/** `send` delivers a line of a region's readiness feed, or with null reports that the feed is lost. */
function monitorFeeds() {
  const feeds = new Map<string, (line: string | null) => void>()
  const state = { isBlind: false, changes: 0 }
  const agent = {
    config: loadSteeringConfig(steeringVariables({ site: na, steering: 'glb' }))!,
    isFailing: () => state.isBlind,
    record() {},
  }
  const monitor = new HealthMonitor(agent, [a, b, c], (_, region, observe) =>
    feeds.set(region, (line) => (line === null ? observe('lost') : observe(null, parseReadiness(line)))),
  ).on('change', () => state.changes++)
  return { monitor, state, send: (region: string, line: string | null) => feeds.get(region)?.(line) }
}

test('writes go to the region that became writable last, and stay there while none is', () => {
  const { monitor, send } = monitorFeeds()
  send(a, 'orders=writable,fresh')
  send(c, 'orders=writable,none')
  send(a, 'orders=writable,fresh')
  assert.equal(monitor.writeRegion('orders'), c)
  send(a, null)
  send(c, null)
  assert.equal(monitor.writeRegion('orders'), c)
})

test('read health follows the feed, and a heartbeat is not a change', () => {
  const { monitor, state, send } = monitorFeeds()
  send(a, 'orders=readonly,fresh')
  send(a, 'orders=readonly,fresh')
  send(b, 'orders=readonly,stale')
  assert.equal(monitor.hasChecked, false)
  send(c, 'stock=writable,fresh')
  assert.deepEqual(
    [a, b, c].map((region) => monitor.level(region, 'orders')),
    ['healthy', 'degraded', 'down'],
  )
  assert.deepEqual([monitor.hasChecked, state.changes], [true, 3])
  assert.deepEqual(monitor.unhealthy(), { c: 'not ready to serve orders' })
})

test('a blind checker reports a healthy region as down', () => {
  const { monitor, state, send } = monitorFeeds()
  state.isBlind = true
  send(a, 'orders=writable,fresh')
  assert.equal(monitor.level(a, 'orders'), 'down')
})
