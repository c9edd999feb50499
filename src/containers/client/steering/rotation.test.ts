import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expiryPhases, rotate } from './rotation.ts'

void test('populations are interleaved by weight, and their groups take turns', () => {
  const turns = rotate([
    { weight: 75, members: ['A', 'B'] },
    { weight: 25, members: ['x', 'y'] },
  ])
  assert.equal(turns.take(12).toArray().join(''), 'ABxABAyBABxA')
})

void test('expiry times are evenly spaced, and any five adjacent groups expire in both halves of the TTL', () => {
  const phases = expiryPhases(20)
  assert.deepEqual(new Set(phases), new Set(phases.map((_, rank) => (rank + 0.5) / 20)))
  for (let from = 0; from <= 15; from += 1)
    assert.equal(new Set(phases.slice(from, from + 5).map(Math.round)).size, 2, `from group ${from}`)
})
