import assert from 'node:assert/strict'
import { test } from 'node:test'
import { unmetFreshWorldConditions, unmetHealthConditions, type WorldView } from './conditions.ts'
import { fakeAgentStatus, trueInAllRegions, healthyView } from '#test/fixtures/fake-view.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'

void test('a fresh world is a healthy world whose home region is primary', () => {
  assert.deepEqual(unmetHealthConditions(healthyView(b)), [])
  assert.deepEqual(unmetFreshWorldConditions(healthyView(a), a), [])
  assert.deepEqual(unmetFreshWorldConditions(healthyView(b), a), ['b is primary, home is a'])
})

const problems: readonly (readonly [string, (view: WorldView) => WorldView, RegExp])[] = [
  [
    'a dead controller',
    (view) => ({ ...view, controllers: { ...view.controllers, [c]: null } }),
    /controller\.c is not responding/,
  ],
  [
    'a silent agent',
    (view) => ({ ...view, agents: { ...view.agents, [b]: null } }),
    /the agent of b is not responding/,
  ],
  [
    'a second write region',
    (view) => ({ ...view, readyForWrites: trueInAllRegions }),
    /gate\.b accepts writes outside the primary's region/,
  ],
  [
    'a silent relay',
    (view) => ({ ...view, relayBehindMs: { [a]: null, [b]: null, [c]: null } }),
    /gate\.a is not sending events to Kafka/,
  ],
  [
    'a lagging relay',
    (view) => ({ ...view, relayBehindMs: { [a]: 9000, [b]: null, [c]: null } }),
    /is missing events from the last 9 s/,
  ],
  [
    'a dead Redis',
    (view) => ({ ...view, unreadyStores: { ...view.unreadyStores, [b]: ['redis'] } }),
    /^Redis of b is not ready/,
  ],
  [
    'a standby that follows no primary',
    (view) => ({
      ...view,
      agents: { ...view.agents, [c]: { ...fakeAgentStatus(c, a, {}), following: null, streaming: false } },
    }),
    /Postgres of c is standby and follows no primary/,
  ],
  [
    'a standby that lags',
    (view) => ({
      ...view,
      agents: { ...view.agents, [a]: fakeAgentStatus(a, a, { [b]: '0/3000000', [c]: '0/1000000' }) },
    }),
    /Postgres of c lags/,
  ],
]
for (const [label, spoil, expected] of problems)
  void test(`reports ${label}`, () => {
    assert.match(unmetHealthConditions(spoil(healthyView(a))).join('; '), expected)
  })

void test('dormant containers are healthy, a pending request is not, and a full-size standby is not fresh', () => {
  const dormant = (['gate', 'kafka'] as const).map((service) => ({ site: b, service }))
  const view: WorldView = {
    ...healthyView(a),
    readyForReads: { ...trueInAllRegions, [b]: false },
    relayBehindMs: { [a]: 60_000, [b]: null, [c]: null },
    sizes: { full: [a, c], dormant, missing: [] },
  }
  assert.deepEqual(
    [unmetHealthConditions(view), unmetFreshWorldConditions(view, a)],
    [[], ['region c is at full size']],
  )
  assert.deepEqual(unmetHealthConditions({ ...view, sizes: { full: [a, b, c], dormant: [], missing: ['open'] } }), [
    'open',
    "a region's Kafka is missing events from the last 60 s",
    'gate.b is not ready',
  ])
})
