// Base delays, layering by id, class and field, expiry.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { baseDelayMs, siteEntries, sitesOf, standardLayout } from '#schema/topology/layout.ts'
import { linkClasses, type Region } from '#schema/topology/sites.ts'
import type { LinkChange } from '#schema/world/wan.ts'
import { a, b, c, eu, na } from '#test/fixtures/layouts.ts'
import {
  addLayers,
  effectiveSetting,
  activeLayers,
  isControlCut,
  nextTransitionMs,
  removeLayers,
  withoutExpired,
} from './layers.ts'

const nobody = new Set<never>()
const sites = sitesOf(standardLayout)

void test('base delays: 40 ms between regions, 10 ms to the near region, 50 ms else', () => {
  assert.equal(baseDelayMs(standardLayout, a, c), 40)
  for (const [area, region] of siteEntries(standardLayout.areas)) {
    assert.equal(baseDelayMs(standardLayout, area, region), 10)
    assert.equal(baseDelayMs(standardLayout, region, area), 10)
  }
  assert.equal(baseDelayMs(standardLayout, na, b), 50)
  assert.equal(baseDelayMs(standardLayout, b, na), 50)
  assert.equal(baseDelayMs(standardLayout, na, eu), 50)
})

void test('later changes override field by field, and a class setting always overrides a general one', () => {
  const layers = addLayers(
    [],
    [
      { id: 'one', from: [a], to: [b], class: 'replication', set: { delayMs: 200, bandwidthBps: 1000 } },
      { id: 'two', from: [a], to: [b, c], set: { delayMs: 90, loss: 0.1 } },
      { id: 'three', from: [a], to: [b], set: { loss: 0.2, bandwidthBps: 5 } },
    ],
    0,
  )
  const app = effectiveSetting(standardLayout, layers, nobody, a, b, 'app')
  assert.deepEqual(app, {
    up: true,
    delayMs: 90,
    jitter: 0,
    loss: 0.2,
    reorder: 0,
    bandwidthBps: 5,
    ownBandwidth: false,
  })
  const postgres = effectiveSetting(standardLayout, layers, nobody, a, b, 'replication')
  assert.deepEqual(postgres, { ...app, delayMs: 200, bandwidthBps: 1000, ownBandwidth: true })
  assert.equal(effectiveSetting(standardLayout, layers, nobody, a, c, 'replication').delayMs, 90)
  assert.equal(
    effectiveSetting(standardLayout, layers, nobody, b, a, 'replication').delayMs,
    40,
    'the other direction is untouched',
  )
})

void test('the base layer has the lowest precedence, and healing removes exactly the changes with that ID', () => {
  const change = (id: string, delayMs: number, to: Region = b): LinkChange => ({
    id,
    from: [a],
    to: [to],
    set: { delayMs },
  })
  const layers = addLayers([], [change('x', 1), change('x', 2, c), change('base', 3)], 0)
  assert.equal(effectiveSetting(standardLayout, layers, nobody, a, b, 'app').delayMs, 1)
  const healed = removeLayers(layers, 'x')
  assert.equal(effectiveSetting(standardLayout, healed, nobody, a, b, 'app').delayMs, 3)
  assert.equal(effectiveSetting(standardLayout, healed, nobody, a, c, 'app').delayMs, 40)
})

void test('a repeated change replaces the earlier one, so its expiry is renewed', () => {
  const change: LinkChange = { id: 'x', from: [a, b], to: [c], set: { up: false }, expiresInMs: 100 }
  const renewed = addLayers(addLayers([], [change], 0), [{ ...change, from: [b, a] }], 50)
  assert.equal(renewed.length, 1)
  assert.equal(nextTransitionMs(renewed, 50), 150)
  assert.equal(withoutExpired(renewed, 149).length, 1)
  assert.equal(withoutExpired(renewed, 150).length, 0)
})

void test('a flapping change alternates between on and off until it expires', () => {
  const turns = { onMs: 300, offMs: 200 }
  const change: LinkChange = { id: 'flap', from: [a], to: [b], set: { up: false }, turns, expiresInMs: 1100 }
  const layers = addLayers([], [change], 1000)
  const samples = [1000, 1299, 1300, 1499, 1500, 1799, 1800, 2000, 2099, 2100].map((nowMs) => [
    effectiveSetting(standardLayout, activeLayers(layers, nowMs), nobody, a, b, 'app').up,
    nextTransitionMs(layers, nowMs),
  ])
  assert.deepEqual(samples, [
    [false, 1300],
    [false, 1300],
    [true, 1500],
    [true, 1500],
    [false, 1800],
    [false, 1800],
    [true, 2000],
    [false, 2100],
    [false, 2100],
    [true, 2100],
  ])
})

void test('a fence cuts every link of a site in both directions, overriding class settings', () => {
  const layers = addLayers([], [{ id: 'x', from: [a], to: [b], class: 'control', set: { up: true } }], 0)
  const fenced = new Set([a])
  for (const other of sites.filter((site) => site !== a)) {
    for (const linkClass of linkClasses) {
      assert.equal(effectiveSetting(standardLayout, layers, fenced, a, other, linkClass).up, false)
      assert.equal(effectiveSetting(standardLayout, layers, fenced, other, a, linkClass).up, false)
    }
  }
  assert.equal(effectiveSetting(standardLayout, layers, fenced, b, c, 'app').up, true)
})

void test('the links of a site are cut by faults or by its own fence, not by the fences of all others', () => {
  const cut = addLayers([], [{ id: 'x', from: [c], to: [a, b], set: { up: false } }], 0)
  assert.equal(isControlCut(standardLayout, cut, nobody, c), true)
  assert.equal(isControlCut(standardLayout, cut, nobody, a), false)
  assert.equal(isControlCut(standardLayout, [], new Set([c]), c), true)
  assert.equal(isControlCut(standardLayout, [], new Set([a, b]), c), false)
})

void test('healing all changes restores the base settings', () => {
  const site = fc.constantFrom(...sites)
  const change = fc.record(
    {
      id: fc.constantFrom('x', 'y', 'base'),
      from: fc.uniqueArray(site, { minLength: 1 }),
      to: fc.uniqueArray(site, { minLength: 1 }),
      class: fc.constantFrom(...linkClasses),
      set: fc.record({ up: fc.boolean(), delayMs: fc.nat(100) }, { requiredKeys: [] }),
    },
    { requiredKeys: ['id', 'from', 'to', 'set'] },
  )
  fc.assert(
    fc.property(fc.array(change, { maxLength: 8 }), site, site, (changes, from, to) => {
      const layers = ['x', 'y', 'base'].reduce<ReturnType<typeof addLayers>>(removeLayers, addLayers([], changes, 0))
      assert.deepEqual(
        effectiveSetting(standardLayout, layers, nobody, from, to, 'app'),
        effectiveSetting(standardLayout, [], nobody, from, to, 'app'),
      )
    }),
  )
})
