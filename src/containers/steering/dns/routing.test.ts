import assert from 'node:assert/strict'
import { it } from 'node:test'
import * as fc from 'fast-check'
import type { HealthLevel } from '#schema/steering/agent.ts'
import { dnsConfig, stateOf, voteOf } from '#test/fixtures/dns-zone.ts'
import { a, b, c, eu } from '#test/fixtures/layouts.ts'
import { chooseRegions, countVotes } from './routing.ts'

const { origins } = dnsConfig()
const route = { dataSet: origins.dataSets[0]!, kind: 'writes', site: eu } as const

/** The region of each of eu's groups, as one letter. */
function groups(settings: object, state = stateOf()): string {
  const config = dnsConfig(settings)
  const choose = (_: unknown, group: number) => chooseRegions(config, state, route, { group, point: Math.random() })
  return Array.from({ length: config.settings.groups }, choose).join('')
}

void it('lowers the health of a region only with a strict majority', () => {
  const level = (...levels: HealthLevel[]) =>
    countVotes(
      origins,
      levels.map((regionLevel) => ({ orders: { levels: { [a]: regionLevel }, writes: null } })),
    )['orders']?.levels[a]
  assert.equal(level('down'), 'down')
  assert.equal(level('down', 'healthy'), 'healthy')
  assert.equal(level('healthy', 'down', 'down'), 'down')
  assert.equal(level('healthy', 'degraded', 'down'), 'degraded')
})

void it("takes a peer's write region only if its own choice is down", () => {
  assert.deepEqual(countVotes(origins, [voteOf([a, b, c], a), voteOf([a], b)]), voteOf([a], b))
  assert.deepEqual(countVotes(origins, [voteOf([], b), voteOf([], a), voteOf([], a)]), voteOf([], b))
  assert.deepEqual(countVotes(origins, [voteOf([a], a), voteOf([a], a)]), voteOf([a], a))
})

void it('answers with the nearest healthy region', () => {
  assert.match(groups({}), /^b+$/)
  assert.match(groups({}, stateOf(voteOf([b]))), /^a+$/)
})

void it('sends writes to the write region regardless of distance and overrides', () => {
  assert.match(groups({}, stateOf(voteOf([], c), { drained: [c] })), /^c+$/)
})

void it('shifts an exact percentage of the groups, and moves none back as the shift grows', () => {
  for (const percent of [0, 10, 50, 100]) {
    const state = stateOf(voteOf([]), { shifts: { [b]: { percent, to: c } } })
    assert.equal(groups({}, state), 'c'.repeat(percent / 5).padStart(20, 'b'))
  }
})

void it('matches any shift: to within one group, and exactly for the plain name', () => {
  fc.assert(
    fc.property(fc.nat(100), fc.integer({ min: 20, max: 40 }), (percent, count) => {
      const settings = { groups: count }
      const state = stateOf(voteOf([]), { shifts: { [b]: { percent, to: c } } })
      const plain = Array.from({ length: 100 }, (_, index) =>
        chooseRegions(dnsConfig(settings), state, route, { group: null, point: (index + 0.5) / 100 }),
      ).join('')
      assert.ok(Math.abs(groups(settings, state).split(c).length - 1 - (percent * count) / 100) < 1)
      assert.equal(plain.split(c).length - 1, percent)
    }),
    { numRuns: 30 },
  )
})
