import assert from 'node:assert/strict'
import { test } from 'node:test'
import { regionLost } from '#test/fixtures/dashboard-states.ts'
import type { Offer } from '#schema/world/interactive-drill.ts'
import { concealState } from '../conceal.ts'
import { type Headline, isPossible, situationOf, type Status } from './situation.ts'
import type { DashboardState, RegionView } from './state.ts'

const headlineOf = (state: DashboardState, nowMs: number): Headline => situationOf(state, nowMs, null).headline
const statusOf = (state: DashboardState): Status => situationOf(state, 0, null).status!

const calm: DashboardState = {
  ...regionLost,
  clients: { condition: 'serving', sinceMs: null, detail: '' },
  stack: { tone: 'calm', text: 'Region b is primary', detail: 'nothing is broken' },
  regions: regionLost.regions.map((region) => ({ ...region, failure: null })),
  faults: [],
}

function withRegion(name: string, change: Partial<RegionView>): DashboardState {
  return { ...calm, regions: calm.regions.map((region) => (region.name === name ? { ...region, ...change } : region)) }
}

function menuOf(state: DashboardState, subject: string): string {
  const steps: Record<string, Offer['step']> = {
    power: { fault: { kind: 'power-loss' } },
    partition: { fault: { kind: 'partition' } },
    failover: { action: { kind: 'failover' } },
    drain: { drain: 'c' },
    undrain: { undrain: 'c' },
  }
  return Object.keys(steps)
    .filter((label) => isPossible(state, subject, { label, summary: '', step: steps[label]! }))
    .join(' ')
}

void test('the headline counts the seconds of an outage', () => {
  const headline = headlineOf(regionLost, regionLost.clients.sinceMs! + 7200)
  assert.partialDeepStrictEqual(headline, { tone: 'bad', text: 'Down', duration: ' for 7 s' })
})

void test('a verdict is shown until the next command starts', () => {
  const drill = { ...regionLost.drill!, state: 'ended', verdict: 'pass', isAlive: false } as const
  assert.equal(headlineOf({ ...regionLost, drill, busyWith: null }, 0).text, 'PASS')
  assert.equal(headlineOf({ ...regionLost, drill: { ...drill, hasWeaknesses: true }, busyWith: null }, 0).text, 'WARN')
  assert.equal(headlineOf({ ...regionLost, drill, busyWith: 'gameday' }, 0).text, 'Preparing')
})

void test('a removed world keeps its verdict, and is not said to be preparing or healthy', () => {
  const drill = { ...regionLost.drill!, state: 'ended', verdict: 'pass', isAlive: false } as const
  const removing = { ...calm, drill, busyWith: 'down' }
  assert.equal(headlineOf(removing, 0).text, 'Removing the world')
  assert.partialDeepStrictEqual(situationOf(removing, 0, 'the world was removed'), {
    headline: { text: 'PASS' },
    status: { title: 'Last known state', detail: 'the world was removed' },
  })
})

void test('the status line says that nothing is broken only if no other part of the page shows a problem', () => {
  assert.equal(statusOf(calm).detail, 'nothing is broken')
  assert.equal(statusOf({ ...calm, clients: { ...calm.clients, condition: 'slow' } }).detail, 'requests are slow')
  assert.equal(statusOf({ ...calm, faults: regionLost.faults }).detail, 'power-loss of region a')
  assert.equal(statusOf(withRegion('c', { isDrained: true })).detail, 'region c is drained')
  assert.equal(statusOf(withRegion('c', { failure: 'cut off' })).detail, 'region c is cut off')
})

void test('a region without power is not called the primary', () => {
  assert.equal(statusOf(withRegion('b', { role: 'down', failure: 'down' })).title, 'No region is primary')
  assert.equal(statusOf(withRegion('c', { role: 'down', failure: 'down' })).title, 'Region b is primary')
})

void test('a menu has only the steps that can work', () => {
  assert.equal(menuOf(calm, 'region c'), 'power partition failover drain')
  assert.equal(menuOf(calm, 'region b'), 'power partition drain')
  assert.equal(menuOf(withRegion('c', { failure: 'cut off' }), 'region c'), 'power drain')
  assert.equal(menuOf(withRegion('c', { failure: 'down' }), 'region c'), 'drain')
  assert.equal(menuOf(withRegion('c', { isDrained: true }), 'region c'), 'power partition failover undrain')
  assert.doesNotMatch(menuOf(withRegion('c', { failure: 'down' }), 'app.c'), /partition/)
})

void test('the menu of a blind game day does not reveal the failed region', () => {
  assert.equal(menuOf(concealState(regionLost), 'region a'), 'power partition failover drain undrain')
})
