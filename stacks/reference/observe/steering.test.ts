import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Layout, layoutSchema, standardLayout } from '#protocol/layout.ts'
import { wideLayout } from '#test/fixtures/layouts.ts'
import { regionOfAddress, parseHaproxySteering } from './steering.ts'

void test('each data set has its own routes', () => {
  const text = '0x1 orders.writes a\n0x2 orders.reads b\n0x3 backorders.writes b\n0x4 backorders.reads c\n\n'
  assert.deepEqual(parseHaproxySteering(standardLayout, text), { writes: 'a', reads: 'b' })
  assert.deepEqual(parseHaproxySteering(standardLayout, text, 'backorders'), { writes: 'b', reads: 'c' })
  assert.deepEqual(parseHaproxySteering(standardLayout, text, 'stock'), { writes: null, reads: null })
})

void test('regions with a common name prefix are distinguished', () => {
  const layout = layoutSchema.parse({ regions: ['eu', 'eu2', 'us'], areas: { na: 'us' } })
  const text = '0x1 orders.writes eu2\n0x2 orders.reads eu2\n'
  assert.deepEqual(parseHaproxySteering(layout, text), { writes: 'eu2', reads: 'eu2' })
})

void test('an address names its region', () => {
  const regionsOf = (layout: Layout): readonly (string | null)[] =>
    ['198.18.28.1', '198.18.28.17', '198.18.28.33', '198.18.28.49'].map((each) => regionOfAddress(layout, each))
  assert.deepEqual(regionsOf(standardLayout), ['a', 'b', 'c', null])
  assert.deepEqual(regionsOf(wideLayout), ['a', 'b', 'c', 'd'])
})
