import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#schema/sites.ts'
import { checkTopology } from '#harness/runbook/topology-file.ts'
import { a, ap, b, c, eu, na } from '#test/fixtures/layouts.ts'
import { composeState } from '#tools/dashboard/compose-state.ts'
import type { DashboardState } from '#tools/dashboard/model/state.ts'
import { emptyObservations, type WorldObservations } from '#tools/dashboard/observed.ts'
import { trackFaults } from '#tools/dashboard/watch.ts'
import type { ControllerStatus } from '#services/shared/reference/controller.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { ProbeResults } from './probes.ts'
import { referenceState } from './monitor.ts'
import '#cli/stacks.ts'

type Observations = WorldObservations & ProbeResults

function observed(settings = {}): Observations {
  const results = { controllers: {}, agents: {}, apps: {}, objects: {}, windows: [], dataSets: {}, fence: null }
  return { ...emptyObservations('w', checkTopology(settings).topology!), ...results, clockOffsetMs: 1_000_000 }
}

function stateOf(observations: Observations, nowMs: number): DashboardState {
  const topology = observations.topology as ReferenceTopology
  const stack = referenceState({ ...observations, topology, containersIn: () => [] })
  return composeState({ ...observations, stack }, nowMs)
}

function leaderStatus(busy: string | null): ControllerStatus {
  return {
    region: b,
    incarnation: 'x',
    epoch: {
      epoch: 4,
      owner: b,
      incarnation: 'x',
      state: 'active',
      primary: b,
      previous: a,
      alone: null,
      history: [],
    },
    holdsEpoch: true,
    etcd: { reachable: true, leader: a },
    suspects: [],
    agents: [],
    move: busy === null ? null : { kind: busy, from: null, to: null, phase: 'fencing', ageMs: 0 },
  }
}

const headline = (observations: Observations): DashboardState['headline'] => stateOf(observations, 2_000_000).headline

void test('the headline reports the primary, whether it is away from home, and a failover in progress', () => {
  const observations = observed()
  assert.equal(headline(observations).tone, 'unknown')
  observations.controllers[b] = leaderStatus(null)
  assert.equal(headline(observations).text, 'Region b is primary, away from home')
  observations.controllers[b] = leaderStatus('failover')
  assert.deepEqual([headline(observations).tone, headline(observations).text], ['moving', 'A failover is under way'])
  observations.unreachable = 'the WAN is exited'
  assert.deepEqual(headline(observations), {
    tone: 'trouble',
    text: 'The WAN is not responding',
    detail: 'the WAN is exited',
  })
})

void test('in active-active the headline names every primary, and an area is shown with its own data set', () => {
  const observations = observed({ pattern: 'active-active' })
  observations.controllers[b] = leaderStatus(null)
  const primaries = (...regions: readonly (Region | null)[]): string => {
    const states = [a, b, c].map((home, place) => {
      const areas = [na, eu, ap].slice(place, place + 1)
      const state = {
        home,
        areas,
        primary: regions[place] ?? null,
        epoch: 1,
        state: 'active',
        takesWrites: true,
      } as const
      return [['orders', 'orders2', 'orders3'][place], state]
    })
    observations.dataSets = Object.fromEntries(states)
    return headline(observations).text
  }
  assert.equal(primaries(a, b, c), 'Regions a, b and c are primary')
  assert.equal(primaries(b, b, c), 'Regions b and c are primary, orders away from home')
  assert.equal(primaries(b, b, null), 'Region b is primary, orders away from home')
  const shownFor = (each: Observations) => Object.values(stateOf(each, 0).areas).map(({ dataSet }) => dataSet)
  assert.deepEqual(shownFor(observations), ['orders', 'orders2', 'orders3'])
  assert.deepEqual(shownFor(observed()), [null, null, null])
})

void test('an active fault sets the trouble tone, and stays visible for a while after it is healed', () => {
  const observations = observed()
  observations.controllers[b] = leaderStatus(null)
  const entry = {
    id: 'manual.x',
    drill: 'manual',
    kind: 'container-pause',
    target: 'redis.a',
    detail: {},
    injectedNs: '1000000000',
    expiresNs: '31000000000',
  }
  trackFaults(observations, [entry], 0)
  assert.deepEqual(
    [headline(observations).tone, headline(observations).detail],
    ['trouble', 'container-pause of redis.a'],
  )
  assert.equal(stateOf(observations, 0).faults['manual.x']?.untilMs, 1_031_000)
  trackFaults(observations, [{ ...entry, healing: true, healingNs: '3000000000' }], 3000)
  assert.equal(headline(observations).detail, 'healing container-pause of redis.a')
  assert.partialDeepStrictEqual(stateOf(observations, 0).faults['manual.x'], { endedMs: 1_003_000, healedMs: null })
  trackFaults(observations, [], 5000)
  assert.equal(headline(observations).tone, 'calm')
  assert.equal(stateOf(observations, 0).faults['manual.x']?.healedMs, 5000)
  trackFaults(observations, [], 60_000)
  assert.deepEqual(stateOf(observations, 0).faults, {})
})

void test('a link is up with its base delay, degraded if one class is cut, and down if all are', () => {
  const observations = observed()
  const classes = ['control', 'replication', 'kafka', 'app', 'dns'] as const
  const effective = (up: (name: string) => boolean) =>
    classes.map((name) => ({
      from: a,
      to: b,
      class: name,
      up: up(name),
      delayMs: 40,
      jitter: 0,
      loss: 0,
      reorder: 0,
      bandwidthBps: 0,
    }))
  const linkStatus = (up: (name: string) => boolean) => {
    observations.links = {
      atNs: '0',
      layers: [
        { id: 'base', from: [a], to: [b], set: { delayMs: 40 } },
        { id: 'base', from: [a], to: [b], set: { up: true } },
      ],
      fenced: [],
      sinceNs: '0',
      ended: [],
      effective: effective(up),
    }
    const link = stateOf(observations, 0).links['a>b']
    return [link?.condition, link?.note]
  }
  assert.deepEqual(
    linkStatus(() => true),
    ['up', null],
  )
  assert.deepEqual(
    linkStatus((name) => name !== 'control'),
    ['degraded', 'cut for control'],
  )
  assert.deepEqual(
    linkStatus(() => false),
    ['down', 'cut'],
  )
  assert.equal(stateOf(observations, 0).links['a>b']?.bitsPerSecond, null, 'the traffic rate needs two polls')
})
