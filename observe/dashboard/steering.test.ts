import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Layout, layoutShape, standardLayout } from '#protocol/layout.ts'
import { wideLayout } from '#test/fixtures/layouts.ts'
import { regionOfAddress, steeringOfHaproxy } from './steering.ts'

const line = (backend: string, server: string, state: string): string =>
  `${backend},${server},0,0,0,0,,0,0,0,,0,,0,0,0,0,${state},1,1,0,23,9,3039,521,,1,3,1,,0\n`
const variables = 'proc.write_region: type=str value=<a>\n\nproc.read_region: type=str value=<b>\n\n'

void test('writes go where the last ones went, unless that region is no longer ready and another is', () => {
  const ready = (a: string, b: string): string => line('write-ready', 'b-1', b) + line('write-ready', 'a-2', a)
  assert.equal(steeringOfHaproxy(standardLayout, variables + ready('UP', 'UP')).writes, 'a')
  assert.equal(steeringOfHaproxy(standardLayout, variables + ready('DOWN', 'UP')).writes, 'b')
  // The panic rule: nobody is ready, the last known one is kept.
  assert.equal(steeringOfHaproxy(standardLayout, variables + ready('DOWN', 'DOWN')).writes, 'a')
})

void test('reads go to the first that is ready, else to the first that may be stale', () => {
  const reads = (ready: string): string =>
    line('read-ready', 'c', ready) + line('read-ready', 'BACKEND', 'UP') + line('read-stale', 'c', 'UP')
  assert.equal(steeringOfHaproxy(standardLayout, variables + reads('UP')).reads, 'c')
  assert.equal(steeringOfHaproxy(standardLayout, variables + reads('DOWN')).reads, 'c')
  assert.equal(steeringOfHaproxy(standardLayout, variables).reads, 'b')
})

void test('another data set has backends and variables of its own', () => {
  const text = `${variables}proc.read_region_stock: type=str value=<c>\n${line('write-ready', 'a-1', 'UP')}${line('write-ready-stock', 'b-1', 'UP')}`
  assert.deepEqual(steeringOfHaproxy(standardLayout, text), { writes: 'a', reads: 'b' })
  assert.deepEqual(steeringOfHaproxy(standardLayout, text, 'stock'), { writes: 'b', reads: 'c' })
})

void test('regions whose names begin alike are told apart', () => {
  const layout = layoutShape.parse({ regions: ['eu', 'eu2', 'us'], areas: { na: 'us' } })
  const rows =
    line('write-ready', 'eu-1', 'DOWN') + line('write-ready', 'eu2-1', 'UP') + line('read-ready', 'eu2', 'UP')
  assert.deepEqual(steeringOfHaproxy(layout, rows), { writes: 'eu2', reads: 'eu2' })
})

void test('an address names its region', () => {
  const regionsOf = (layout: Layout): readonly (string | null)[] =>
    ['198.18.28.1', '198.18.28.17', '198.18.28.33', '198.18.28.49'].map((each) => regionOfAddress(layout, each))
  assert.deepEqual(regionsOf(standardLayout), ['a', 'b', 'c', null])
  assert.deepEqual(regionsOf(wideLayout), ['a', 'b', 'c', 'd'])
})
