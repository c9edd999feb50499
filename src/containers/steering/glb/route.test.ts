import assert from 'node:assert/strict'
import { it } from 'node:test'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { chooseRoute, type RouteInput } from './route.ts'

const input: RouteInput = {
  preferred: [a, b, c],
  levelOf: () => 'healthy',
  traffic: { shifts: {}, drained: [] },
  writeRegion: null,
  warming: [],
  panicPercent: 1,
}
const onlyC: RouteInput = { ...input, levelOf: (region) => (region === c ? 'healthy' : 'down') }
const allDown: RouteInput = { ...input, levelOf: () => 'down' }

void it('gives a region in slow start its progress times its traffic', () => {
  assert.deepEqual(chooseRoute({ ...input, warming: [[a, 0.25]] }).split, { a: 0.25, b: 0.75 })
  assert.deepEqual(
    chooseRoute({
      ...input,
      warming: [
        [a, 0.5],
        [b, 0.5],
      ],
    }).split,
    { a: 0.5, b: 0.25, c: 0.25 },
  )
  const weights = { [a]: 50, [c]: 50 }
  assert.deepEqual(chooseRoute({ ...input, weights, warming: [[a, 0.5]] }).split, { a: 0.25, c: 0.75 })
})

void it('skips slow start if no other region is usable', () => {
  assert.deepEqual(chooseRoute({ ...onlyC, warming: [[c, 0]] }).split, { c: 1 })
  const traffic = { shifts: {}, drained: [b, c] }
  assert.deepEqual(chooseRoute({ ...input, traffic, warming: [[a, 0]] }).split, { a: 1 })
})

void it('ignores health below the panic threshold, but not a drain', () => {
  assert.deepEqual(chooseRoute({ ...onlyC, panicPercent: 33 }).split, { c: 1 })
  assert.deepEqual(chooseRoute({ ...onlyC, panicPercent: 34 }).split, { a: 1 })
  assert.deepEqual(chooseRoute({ ...allDown, traffic: { shifts: {}, drained: [a] } }).split, { b: 1 })
  assert.deepEqual(chooseRoute({ ...allDown, panicPercent: 0 }).split, {})
})

void it('keeps the last split only under a readiness feed, and still moves the writes', () => {
  const previous = chooseRoute({ ...onlyC, writeRegion: a })
  assert.partialDeepStrictEqual(chooseRoute({ ...allDown, writeRegion: b }, previous), {
    split: { c: 1 },
    writeRegion: b,
  })
  assert.deepEqual(chooseRoute(allDown, previous).split, { a: 1 })
})

void it('does not spill over to an unhealthy or evacuated region', () => {
  assert.deepEqual(chooseRoute(onlyC).spare, [c])
  assert.deepEqual(chooseRoute({ ...input, traffic: { shifts: { [a]: { percent: 100 } }, drained: [c] } }).spare, [b])
})
