import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b, c, eu } from '#test/fixtures/layouts.ts'
import { standardLayout } from '../topology/layout.ts'
import type { HealthLevel } from './agent.ts'
import { preferredRegions, splitTraffic } from './policy.ts'
import { steeringSettings } from './settings.ts'

function split({ levels = {} as Record<string, HealthLevel>, weights = {}, shifts = {}, drained = [a].slice(1) }) {
  const levelOf = (region: string): HealthLevel => levels[region] ?? 'healthy'
  return splitTraffic({ preferred: [a, b, c], weights, levelOf, traffic: { shifts, drained } })
}

test('an area prefers its stated regions and then the nearest; under failover, its location does not matter', () => {
  const order = (settings: object, regions = [a, b, c]) =>
    preferredRegions(
      { ...standardLayout, stack: 'any', home: a },
      steeringSettings.parse({ mode: 'dns', ...settings }),
      eu,
      regions,
    )
  assert.deepEqual(order({}), [b, a, c])
  assert.deepEqual(order({ geo: { eu: [c] } }), [c, b, a])
  assert.deepEqual(order({ geo: { eu: [c] } }, [a, b]), [b, a])
  assert.deepEqual(order({ policy: 'failover', order: [c] }), [c, a, b])
})

test('traffic goes to the first of the healthiest regions', () => {
  assert.deepEqual(split({}), { a: 1 })
  assert.deepEqual(split({ levels: { a: 'down', b: 'degraded' } }), { c: 1 })
  assert.deepEqual(split({ levels: { a: 'down', b: 'degraded', c: 'down' } }), { b: 1 })
  assert.deepEqual(split({ levels: { a: 'down', b: 'down', c: 'down' } }), {})
})

test('weights are shared among the survivors, and a region without one is the last resort', () => {
  assert.deepEqual(split({ weights: { a: 60, b: 30, c: 10 }, levels: { a: 'down' } }), { b: 0.75, c: 0.25 })
  assert.deepEqual(split({ weights: { b: 100 } }), { b: 1 })
  assert.deepEqual(split({ weights: { b: 100 }, levels: { b: 'down' } }), { a: 1 })
})

test('a shift moves its percentage, but not to a region that is down or being evacuated', () => {
  assert.deepEqual(split({ shifts: { a: { percent: 10 } } }), { a: 0.9, b: 0.1 })
  assert.deepEqual(split({ shifts: { a: { percent: 50, to: c } } }), { a: 0.5, c: 0.5 })
  assert.deepEqual(split({ shifts: { a: { percent: 100, to: c } }, levels: { c: 'down' } }), { b: 1 })
  assert.deepEqual(split({ shifts: { a: { percent: 100 }, b: { percent: 10 } } }), { c: 1 })
  assert.deepEqual(split({ shifts: { a: { percent: 100, to: b }, b: { percent: 100 } } }), { c: 1 })
})

test('a drained or shifted region keeps its traffic if it is the only healthy one', () => {
  const levels = { b: 'down', c: 'down' } as const
  assert.deepEqual(split({ drained: [a] }), { b: 1 })
  assert.deepEqual(split({ drained: [a], levels }), { a: 1 })
  assert.deepEqual(split({ shifts: { a: { percent: 100 } }, levels }), { a: 1 })
})
