import assert from 'node:assert/strict'
import { it } from 'node:test'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { chooseRoute, type RouteInput } from './route.ts'

const input: RouteInput = {
  preferred: [a, b, c],
  levelOf: () => 'healthy',
  traffic: { shifts: {}, drained: [] },
  writeRegion: null,
}
const onlyC: RouteInput = { ...input, levelOf: (region) => (region === c ? 'healthy' : 'down') }
const allDown: RouteInput = { ...input, levelOf: () => 'down' }

void it('ignores health if every region is down, but not a drain', () => {
  assert.deepEqual(chooseRoute(onlyC).split, { c: 1 })
  assert.deepEqual(chooseRoute({ ...allDown, traffic: { shifts: {}, drained: [a] } }).split, { b: 1 })
})

void it('keeps the last split only under a readiness feed, and still moves the writes', () => {
  const previous = chooseRoute({ ...onlyC, writeRegion: a })
  assert.partialDeepStrictEqual(chooseRoute({ ...allDown, writeRegion: b }, previous), {
    split: { c: 1 },
    writeRegion: b,
  })
  assert.deepEqual(chooseRoute(allDown, previous).split, { a: 1 })
})
