// What makes a world healthy, and what makes a failover complete.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { failoverComplete, highestEpoch, missingForFresh, missingForHealthy, type WorldView } from './conditions.ts'
import { agent, controller, everywhere, healthyView } from '#test/fixtures/fake-view.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'

void test('a healthy world lacks nothing; a fresh one has its home as primary', () => {
  assert.deepEqual(missingForHealthy(healthyView(b)), [])
  assert.deepEqual(missingForFresh(healthyView(a), a), [])
  assert.deepEqual(missingForFresh(healthyView(b), a), ['b is primary, home is a'])
})

const troubles: readonly (readonly [string, (view: WorldView) => WorldView, RegExp])[] = [
  [
    'a dead controller',
    (view) => ({ ...view, controllers: { ...view.controllers, [c]: null } }),
    /controller\.c does not/,
  ],
  ['a silent agent', (view) => ({ ...view, agents: { ...view.agents, [b]: null } }), /the agent of b does not answer/],
  ['a second write region', (view) => ({ ...view, readyForWrites: everywhere }), /gate\.b takes writes and should not/],
  [
    'a silent relay',
    (view) => ({ ...view, relayBehindMs: { [a]: null, [b]: null, [c]: null } }),
    /gate\.a relays no events/,
  ],
  [
    'events on their way for long',
    (view) => ({ ...view, relayBehindMs: { [a]: 9000, [b]: null, [c]: null } }),
    /lacks events of the last 9 s/,
  ],
  [
    'a dead Redis',
    (view) => ({ ...view, unreadyStores: { ...view.unreadyStores, [b]: ['redis'] } }),
    /^Redis of b is not ready/,
  ],
  [
    'a standby that follows nobody',
    (view) => ({
      ...view,
      agents: { ...view.agents, [c]: { ...agent(c, a, {}), following: null, streaming: false } },
    }),
    /Postgres of c is standby and follows nobody/,
  ],
  [
    'a standby that lags',
    (view) => ({ ...view, agents: { ...view.agents, [a]: agent(a, a, { [b]: '0/3000000', [c]: '0/1000000' }) } }),
    /Postgres of c lags/,
  ],
]
for (const [what, spoil, expected] of troubles)
  void test(`${what} is missed`, () => {
    assert.match(missingForHealthy(spoil(healthyView(a))).join('; '), expected)
  })

void test('a failover is complete with an epoch above the last one known, also if nobody answered when the fault struck', () => {
  const silent: WorldView = { ...healthyView(a), controllers: { [a]: null, [b]: null, [c]: null } }
  const before = highestEpoch(healthyView(a), 0)
  assert.equal(before, 4)
  assert.equal(highestEpoch(silent, before), 4)
  assert.equal(failoverComplete(healthyView(a), highestEpoch(silent, before)), false)
  const next = { ...silent, controllers: { ...silent.controllers, [b]: controller(b, 5, b) } }
  assert.equal(failoverComplete(next, highestEpoch(silent, before)), true)
})

void test('what is dormant is not missing; an open order is, and a standby at full size is not as a fresh one', () => {
  const dormant = (['gate', 'kafka'] as const).map((service) => ({ site: b, service }))
  const view: WorldView = {
    ...healthyView(a),
    readyForReads: { ...everywhere, [b]: false },
    relayBehindMs: { [a]: 60_000, [b]: null, [c]: null },
    sizes: { full: [a, c], dormant, missing: [] },
  }
  assert.deepEqual([missingForHealthy(view), missingForFresh(view, a)], [[], ['region c is at full size']])
  assert.deepEqual(missingForHealthy({ ...view, sizes: { full: [a, b, c], dormant: [], missing: ['open'] } }), [
    'open',
    "some region's Kafka lacks events of the last 60 s",
    'gate.b is not ready',
  ])
})
